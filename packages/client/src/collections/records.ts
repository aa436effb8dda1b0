import { listOf } from '../calls/many-keys.ts';
import { InvalidValueError } from '../errors.ts';
import { orThrow } from '../json/codec.ts';
import { splitHandler } from '../json/reads.ts';
import { checkOptions, type OptionRules } from '../options/check.ts';
import { callOptions } from '../options/rules.ts';
import { type CallOptions, limitsOf } from '../promise-operations.ts';
import type { KeyRecord } from '../values.ts';
import { type Address, addressOfKey } from './address.ts';
import { RECORDS } from './layout.ts';
import { checkShape, type Model } from './model.ts';
import { prefixesOf, type Source } from './partitions.ts';
import { readRecord } from './read-record.ts';
import type { CollectionScanOptions } from './types.ts';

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
      record && orThrow((await readRecord(model, addresses[at] as Address, record, {})).parsed).value,
    );
  return values;
}

const scanRules: OptionRules<CollectionScanOptions> = {
  options: { onInvalid: 'value', ...callOptions },
  suggest: () => 'omit this argument, or select records with list()',
};

export async function* scanRecords<T>(
  model: Model<T>,
  options: CollectionScanOptions,
  sourceOf: (limits: CallOptions) => Source,
): AsyncGenerator<T, void, undefined> {
  checkOptions('a scan of a collection', options, scanRules);
  const [onInvalid] = splitHandler(options);
  await checkShape(model, limitsOf(options));
  const source = sourceOf(limitsOf(options));
  for await (const prefixes of prefixesOf(model, source))
    for (const prefix of prefixes)
      for await (const record of source(prefix + RECORDS).scan()) {
        const { parsed } = await readRecord(model, { prefix, id: record.key }, record, limitsOf(options));
        if (parsed instanceof InvalidValueError && onInvalid !== undefined) onInvalid(parsed);
        else yield orThrow(parsed).value;
      }
}
