import { listOf } from '../calls/many-keys.ts';
import { orThrow } from '../json/codec.ts';
import type { KeyRecord } from '../values.ts';
import { type Address, addressOfKey, recordKey } from './address.ts';
import type { Model } from './model.ts';
import { parseRecord } from './stored-form.ts';

/** Reads records by their keys, through any source of stored records. */
export async function getRecords<T>(
  model: Model<T>,
  keys: Iterable<unknown>,
  read: (addresses: readonly Address[]) => Promise<(KeyRecord | undefined)[]>,
): Promise<(T | undefined)[]> {
  const addresses = listOf('getMany', keys as Iterable<string>).map((key) => addressOfKey(model, key));
  const values: (T | undefined)[] = [];
  for (const [at, record] of (await read(addresses)).entries())
    values.push(
      record && orThrow(await parseRecord(model, recordKey(addresses[at] as Address), record)).value,
    );
  return values;
}
