import { count, scan } from '../calls/ranges.ts';
import type { Scope } from '../calls/scope.ts';
import { InvalidArgumentError } from '../errors.ts';
import type { KeySpace } from '../key-space.ts';
import { typeName } from '../options/check.ts';
import type { CallOptions } from '../promise-operations.ts';
import { Snapshot } from '../snapshots/snapshot.ts';
import type { TransactionBuffer } from '../transactions/buffer.ts';
import { type KeyRecord, textOf } from '../values.ts';
import { DEFINITION, type Span } from './layout.ts';

interface PartitionRange extends Partial<Span> {
  readonly limit?: number;
  readonly reverse?: boolean;
}

/** The keys of one partition, in a transaction or a snapshot. Keys do not include the partition's prefix. */
export interface Reads {
  getMany(keys: readonly string[]): Promise<(KeyRecord | undefined)[]>;
  scan(range: PartitionRange): AsyncIterable<readonly [key: string, record: KeyRecord]>;
  count(range: Span): Promise<number>;
  /** A transaction ignores its earlier reads here, which would hide a definition that was created since. */
  firstKey(): Promise<string | undefined>;
}

/** With its own scope, a scan of a partition asks only the shard of its tag. */
export function partitionScope(scope: Scope, prefix: string): Scope {
  return { ...scope, keys: scope.keys.nested(prefix) };
}

export function transactionReads(tx: TransactionBuffer, scope: Scope, prefix: string): Reads {
  const partition = partitionScope(scope, prefix);
  const inner = tx.locate(partition) as KeySpace;
  return {
    getMany: (keys) => tx.getMany(keys.map((key) => inner.stored(key))),
    async *scan(range) {
      for await (const record of tx.scanOf(partition.keys, range))
        yield [textOf(inner.visible(record.keyBytes)), record];
    },
    async count(range) {
      let total = 0;
      for await (const _ of tx.scanOf(partition.keys, range)) total++;
      return total;
    },
    firstKey: () => tx.defer(inner, DEFINITION, (_, options) => firstKey(scope, prefix, options)),
  };
}

export function checkSnapshot(snapshot: unknown): void {
  if (!(snapshot instanceof Snapshot))
    throw new InvalidArgumentError(
      `at() needs a snapshot, not ${typeName(snapshot)}: pass the result of await db.snapshot({ prefix: 'collection/' })`,
    );
}

export function snapshotReads(snapshot: Snapshot, scope: Scope, prefix: string, options: CallOptions): Reads {
  const partition = snapshot.within(partitionScope(scope, prefix));
  return {
    getMany: (keys) => partition.getMany(keys, options),
    async *scan(range) {
      for await (const record of partition.scan({ ...range, ...options })) yield [record.key, record];
    },
    count: (range) => partition.count({ ...range, ...options }),
    firstKey: async () => (await partition.scan({ limit: 1, ...options }).toArray())[0]?.key,
  };
}

/** Returns the first key of a partition now, outside any transaction. */
export async function firstKey(
  scope: Scope,
  prefix: string,
  options: CallOptions,
): Promise<string | undefined> {
  for await (const { key } of scan(partitionScope(scope, prefix), { limit: 1, ...options })) return key;
  return undefined;
}

export function countNow(scope: Scope, prefix: string, range: Span, options: CallOptions): Promise<number> {
  const partition = partitionScope(scope, prefix);
  return count({ ...partition, validator: scope.core }, { ...range, ...options });
}
