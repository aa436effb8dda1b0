import { quote } from '@flotilla/base';
import { DuplicateError, InvalidArgumentError, InvalidValueError } from '../../errors.ts';
import { parseValue } from '../../json/numbers.ts';
import { type Fields, isSame } from '../../json/tree.ts';
import type { TransactionBuffer } from '../../transactions/buffer.ts';
import type { KeyRecord } from '../../values.ts';
import { type Address, addressOf, entryOf, recordKey } from '../address.ts';
import { DEFINITION } from '../layout.ts';
import type { Model } from '../model.ts';
import { definitionOf } from '../model.ts';
import { BATCH_BYTES, step } from '../partitions.ts';
import { jsonOf } from '../stored-form.ts';
import { notIndexable } from '../violations.ts';
import { find, writeRecord } from '../write-record.ts';

/** Adds many records of one partition in a transaction, without a schema. */

const RECORDS_PER_STEP = 250;

export interface NewRecord {
  readonly address: Address;
  readonly text: string;
  readonly json: Fields;
}

/** `equal` and `different` describe the record that already has the key, and is kept. */
export type Addition = 'added' | 'equal' | 'different' | DuplicateError | InvalidValueError;

/** `text` is a JSON object. Throws if it has no valid key. */
export function newRecord(model: Model, text: string): NewRecord {
  const json = parseValue(text) as Fields;
  return { address: addressOf(model, json), text, json };
}

/** Throws if the record cannot enter an index. */
export function checkIndexable(model: Model, { address, json }: NewRecord): void {
  const index = model.indexes.find((each) => entryOf(model, each, address, json) === undefined);
  if (index !== undefined) throw notIndexable(model, index, address, json);
}

async function add(
  tx: TransactionBuffer,
  model: Model,
  { address, text, json }: NewRecord,
): Promise<Addition> {
  const writer = { tx, options: {} };
  const found = await find(writer, model, address);
  if (found.record !== undefined && found.definition !== undefined)
    return isSame(jsonOf(found.record), json) ? 'equal' : 'different';
  try {
    checkUnused(model, address.prefix, found.definition);
    await writeRecord(writer, model, address, found, { text, json, value: json });
    return 'added';
  } catch (error) {
    if (error instanceof DuplicateError || error instanceof InvalidValueError) return error;
    throw error;
  }
}

/** Takes as many of the first records as fit in a transaction, and returns their results. */
export function addRecords(model: Model, records: readonly NewRecord[]): Promise<Addition[]> {
  const unique = model.indexes.filter((index) => index.unique);
  const batch: NewRecord[] = [];
  const keys: string[] = [];
  let length = 0;
  for (const record of records.slice(0, RECORDS_PER_STEP)) {
    const { address, json, text } = record;
    const entries = unique.flatMap((index) => entryOf(model, index, address, json) ?? []);
    const read = [recordKey(address), ...entries.map((key) => address.prefix + key)];
    length += text.length + read.join('').length;
    if (length > BATCH_BYTES && batch.length > 0) break;
    if (batch.push(record) === 1) keys.push(address.prefix + DEFINITION);
    keys.push(...read);
  }
  return step(model, {}, async (tx) => {
    await tx.getMany(keys);
    const results: Addition[] = [];
    for (const record of batch) {
      results.push(await add(tx, model, record));
      if (tx.usage.bytes >= 3 * BATCH_BYTES) break;
    }
    return results;
  });
}

/** Records that no schema has seen would stop the queries of an application that uses the partition. */
function checkUnused(model: Model, prefix: string, record: KeyRecord | undefined): void {
  const definition = record && definitionOf(model, record);
  if (definition === undefined || definition.imported) return;
  throw new InvalidArgumentError(
    `${quote(model.scope.keys.describe(prefix))} is in use, and an import cannot apply the application's schema: import into another collection, and copy the missing records with insert()`,
  );
}
