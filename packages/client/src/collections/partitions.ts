import { getMany } from '../calls/many-keys.ts';
import { scan, scanKeys } from '../calls/ranges.ts';
import type { CallOptions } from '../promise-operations.ts';
import type { TransactionBuffer } from '../transactions/buffer.ts';
import { runTransaction } from '../transactions/run.ts';
import type { Bytes, KeyInfo, KeyRecord } from '../values.ts';
import { DEFINITION, partitionPrefix, RECORDS, spanOf, TAGGED } from './layout.ts';
import type { Model } from './model.ts';
import { partitionScope, transactionReads } from './reads.ts';

/** Visits all partitions of a collection, and their records in batches. */

const KEYS_PER_SEARCH = 200;
const PARTITIONS_AT_ONCE = 4;
const BATCH_RECORDS = 100;
export const BATCH_BYTES: number = 256 * 1024;

export interface Partition {
  readonly prefix: string;
  /** Undefined if only other collections have this tag, or if the partition is incomplete. */
  readonly definition: KeyRecord | undefined;
}

/** Reads the keys that start with a prefix, now or in a snapshot. Its keys do not include the prefix. */
export type Source = (prefix: string) => {
  keys(range: { after?: Bytes; limit: number }): AsyncIterable<KeyInfo>;
  scan(): AsyncIterable<KeyRecord>;
};

export function currentSource({ scope }: Model, options: CallOptions): Source {
  return (prefix) => ({
    keys: (range) => scanKeys(partitionScope(scope, prefix), { ...range, ...options }),
    scan: () => scan(partitionScope(scope, prefix), options),
  });
}

/** Skips from tag to tag, so no list of the partitions has to be kept right. */
export async function* prefixesOf({ name, partition }: Model, source: Source): AsyncGenerator<string[]> {
  if (partition === undefined) return yield [partitionPrefix(name, undefined)];
  for (let start: { after?: Bytes } = {}; ;) {
    const keys: KeyInfo[] = await Array.fromAsync(source(TAGGED).keys({ ...start, limit: KEYS_PER_SEARCH }));
    const tags = keys.map(({ key }) => /^([^}]+)\}\//.exec(key)?.[1]);
    yield [...new Set(tags)].filter((tag) => tag !== undefined).map((tag) => partitionPrefix(name, tag));
    const last = keys[KEYS_PER_SEARCH - 1]?.keyBytes;
    if (last === undefined) return;
    // No name of a collection starts with the byte 0xff.
    const tagEnd = last.indexOf(0x7d) + 2;
    const isSkipped = tags.at(-1) !== undefined && last[tagEnd] !== 0xff;
    start = { after: isSkipped ? Uint8Array.of(...last.subarray(0, tagEnd), 0xff) : last };
  }
}

export async function* partitionsOf(model: Model, options: CallOptions): AsyncGenerator<Partition> {
  for await (const prefixes of prefixesOf(model, currentSource(model, options))) {
    const keys = prefixes.map((prefix) => prefix + DEFINITION);
    const definitions = await getMany(model.scope, keys, options);
    for (const [at, prefix] of prefixes.entries()) yield { prefix, definition: definitions[at] };
  }
}

/** Visits several partitions at once. After an error it starts no more, and throws when the others have ended. */
export async function visitPartitions(
  model: Model,
  options: CallOptions,
  visit: (partition: Partition, hasFailed: () => boolean) => Promise<void>,
): Promise<void> {
  const partitions = partitionsOf(model, options);
  const errors: unknown[] = [];
  const work = async (): Promise<void> => {
    try {
      for await (const partition of partitions) await visit(partition, () => errors.length > 0);
    } catch (error) {
      errors.push(error);
    }
  };
  await Promise.all(Array.from({ length: PARTITIONS_AT_ONCE }, work));
  if (errors.length > 0) throw errors[0];
}

/** Runs one step of long work as a transaction. */
export async function step<R>(
  { scope }: Model,
  options: CallOptions,
  body: (tx: TransactionBuffer) => Promise<R>,
): Promise<R> {
  return (await runTransaction(scope, (tx) => body(tx as TransactionBuffer), options)) as R;
}

/** Returns the next records of a partition with their IDs. */
export async function recordsAfter(
  tx: TransactionBuffer,
  { scope }: Model,
  prefix: string,
  after: string | undefined,
): Promise<{ readonly records: (readonly [id: string, record: KeyRecord])[]; readonly isLast: boolean }> {
  const records: [string, KeyRecord][] = [];
  let bytes = 0;
  const range = { ...spanOf(RECORDS, after), limit: BATCH_RECORDS };
  for await (const [key, record] of transactionReads(tx, scope, prefix).scan(range)) {
    records.push([key.slice(RECORDS.length), record]);
    bytes += record.value.length;
    if (bytes >= BATCH_BYTES) return { records, isLast: false };
  }
  return { records, isLast: records.length < BATCH_RECORDS };
}
