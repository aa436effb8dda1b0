import { quote } from '@flotilla/base';
import { InvalidValueError } from '../errors.ts';
import type { Fields } from '../json/tree.ts';
import { addressOf, recordKey } from './address.ts';
import { DEFINITION, type Definition, RECORDS } from './layout.ts';
import { definitionOf, type Model } from './model.ts';
import { currentSource, step } from './partitions.ts';
import { jsonOf, parseRecord } from './stored-form.ts';
import { misread } from './violations.ts';
import type { Work } from './work.ts';

/**
 * Admits an imported partition to queries, if its keys and entries are for the values that the schema returns. Its indexes
 * stay enforced meanwhile.
 */
export async function checkImported(
  model: Model,
  prefix: string,
  { indexes }: Definition,
  work: Work,
): Promise<void> {
  const ready = indexes.filter(({ state }) => state === 'ready');
  for await (const record of currentSource(model, work.options)(prefix + RECORDS).scan()) {
    const address = { prefix, id: record.key };
    const key = recordKey(address);
    const parsed = await parseRecord(model, key, record);
    work.add(0, 1);
    if (parsed instanceof InvalidValueError) throw parsed;
    if (recordKey(addressOf(model, parsed.value as Fields)) !== key) {
      const message = `the schema returns other key fields for ${quote(key)} than were imported: delete that record by its imported key, and add it again with insert()`;
      throw new InvalidValueError(message, key, record.version, [{ path: [], message }]);
    }
    const found = { json: parsed.flat ?? jsonOf(record), value: parsed.value };
    const problem = ready.map((index) => misread(model, index, address, found)).find(Boolean);
    if (problem !== undefined) throw problem;
  }
  await step(model, work.options, async (tx) => {
    const record = await tx.get(prefix + DEFINITION);
    if (record !== undefined)
      tx.put(prefix + DEFINITION, JSON.stringify({ ...definitionOf(model, record), imported: undefined }));
  });
}
