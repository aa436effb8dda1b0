import { formatChoices, quote } from '@flotilla/base';
import { Collection, type Model } from '@flotilla/client/internal/collections';
import { CommandFailure, ExitCode } from '../../framework/failure.ts';
import { printableJson } from '../../framework/text/bytes.ts';
import { NUMBER } from './columns.ts';
import { pairOf } from './flags.ts';
import { existingModel, type Request } from './request.ts';

/** `collection get`. */

type Where = Readonly<Record<string, unknown>>;

/** The catalog has no types, so `17` finds both the number and the text. */
function readingsOf(text: string): unknown[] {
  return NUMBER.test(text) || /^(true|false|null)$/.test(text)
    ? [NUMBER.test(text) ? JSON.rawJSON(text) : JSON.parse(text), text]
    : [text];
}

function indexWith({ name, partition, key, indexes }: Model, given: readonly string[]): string {
  const all = [{ name: 'primary', fields: key }, ...indexes].map((index) => ({
    name: index.name,
    fields: partition === undefined ? index.fields : [partition, ...index.fields],
  }));
  const found = all.find(
    ({ fields }) => fields.length === given.length && fields.every((field) => given.includes(field)),
  );
  if (found !== undefined) return found.name;
  const choices = all.map(({ fields }) => quote(fields.map((field) => `${field}=...`).join(' '), 200));
  throw new CommandFailure(
    `neither the key nor an index of ${quote(name)} has these fields: give ${formatChoices(choices)}`,
  );
}

export async function getRecords(request: Request): Promise<void> {
  const [name, ...args] = request.args as [string, ...string[]];
  const { output } = request.context;
  const pairs = args.map((text) => pairOf(text, 'number=17'));
  const model = await existingModel(request, name);
  const index = indexWith(
    model,
    pairs.map(([field]) => field),
  );
  let queries: Where[] = [{}];
  for (const [field, text] of pairs) {
    const values = field === model.partition ? [text] : readingsOf(text);
    queries = queries.flatMap((where) => values.map((value) => ({ ...where, [field]: value })));
  }
  const collection = new Collection<unknown, unknown, unknown>(model);
  let isFound = false;
  for (const where of queries) {
    let cursor: string | undefined;
    do {
      const page = await collection.list(index as never, where as never, { cursor });
      for (const record of page.items) await output.line(printableJson(record));
      isFound ||= page.items.length > 0;
      ({ cursor } = page);
    } while (cursor !== undefined && !output.closed);
  }
  if (!isFound)
    throw new CommandFailure(
      `${quote(name)} has no record with these values`,
      ExitCode.refused,
      'FLOTILLA_NO_SUCH_RECORD',
    );
}
