import { plural, quote } from '@flotilla/base';
import { Collection, catalogsIn, dropCollection, Work } from '@flotilla/client/internal/collections';
import { CommandFailure } from '../../framework/failure.ts';
import { askerOf } from '../../framework/question.ts';
import { printableText } from '../../framework/text/bytes.ts';
import { LoggedProgress } from '../../framework/text/logged-progress.ts';
import { tableLines } from '../../framework/text/table.ts';
import type { Action } from './command.ts';
import { getRecords } from './get.ts';
import { importFile } from './import.ts';
import { existingModel, type Request } from './request.ts';
import { verify } from './verify.ts';

const COLUMNS = ['Collection', 'Partition', 'Index', 'Fields', 'Unique', 'State'].map((title) => ({ title }));

async function list({ context: { output }, scope }: Request): Promise<void> {
  const rows: string[][] = [];
  for await (const { name, partition, key, indexes, migrations } of catalogsIn(scope)) {
    if (output.json) await output.value({ name, partition, key, indexes, migrations });
    for (const index of [{ name: 'primary', fields: key, unique: true, state: 'ready' }, ...indexes]) {
      const cells = [
        name,
        partition ?? '-',
        index.name,
        index.fields.join(', '),
        index.unique ? 'yes' : 'no',
        index.state,
      ];
      rows.push(cells.map(printableText));
    }
  }
  if (output.json) return;
  if (rows.length > 0) await output.line(tableLines(COLUMNS, rows).join('\n'));
  else output.note('(no collections: if you expected some, check --namespace)');
}

async function confirm({ context, options }: Request, what: string): Promise<void> {
  if (options.yes) return;
  const answer = await askerOf(context)?.(`Delete ${what}? [y/N] `);
  if (!/^y(es)?$/i.test(answer?.trim() ?? ''))
    throw new CommandFailure(`nothing was deleted: to delete ${what}, add --yes`);
}

async function withProgress<R>(
  { context: { output } }: Request,
  work: (options: { onProgress: (done: { readonly partitions: number }) => void }) => Promise<R>,
): Promise<R> {
  const progress = new LoggedProgress(output, 'dropping', 'partitions');
  try {
    return await work({ onProgress: ({ partitions }) => progress.update(0, 0, partitions) });
  } finally {
    progress.clear();
  }
}

async function dropIndex(request: Request): Promise<void> {
  const [name, index] = request.args as [string, string];
  const { output } = request.context;
  const model = await existingModel(request, name);
  if (index === 'primary')
    throw new CommandFailure('the index "primary" is the key itself: name another index');
  const what = `the index ${quote(index)} of ${quote(name)}`;
  await confirm(request, what);
  if (!(await withProgress(request, (options) => new Collection(model).dropIndex(index, options))))
    throw new CommandFailure(`${what} does not exist: flotilla collection list shows the indexes`);
  await (output.json ? output.value({ collection: name, dropped: index }) : output.line(`dropped ${what}`));
}

async function drop(request: Request): Promise<void> {
  const name = request.args[0] as string;
  const { output } = request.context;
  const model = await existingModel(request, name);
  await confirm(request, `the collection ${quote(name)} with all its records`);
  const { partitions } = await withProgress(request, async (options) => {
    const work = new Work('drop', options);
    await dropCollection(model, work);
    return work.progress;
  });
  if (output.json) await output.value({ collection: name, partitions });
  else await output.line(`dropped ${quote(name)} with ${plural(partitions, 'partition')}`);
}

export const collectionActions: Readonly<Record<Action, (request: Request) => Promise<void>>> = {
  list,
  get: getRecords,
  verify: (request) => verify(request, false),
  repair: (request) => verify(request, true),
  import: importFile,
  'drop-index': dropIndex,
  drop,
};
