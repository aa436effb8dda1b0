import { binaryText, must } from '@flotilla/base';
import {
  type CounterChange,
  commutingIncrements,
  counterChange,
  counterValue,
  type Part,
  type TransactionWrite,
} from '@flotilla/wire';
import type { RecordTable } from '../records/record-table.ts';
import type { Shard } from '../shards/shard.ts';
import { evaluateUpdates } from './updates.ts';

/**
 * Shared counters (docs/internals/transactions.md). Several intents can hold increments of one key.
 * Invariant: any of them can be installed, in any order, without violating a bound.
 */

/** The commuting increments of a part, by key. A malformed one is omitted, and fails when it is evaluated. */
export function counterChanges(part: Part): Map<string, CounterChange> {
  const changes = new Map<string, CounterChange>();
  for (const [name, writes] of commutingIncrements(part)) {
    const change = changeOf(writes);
    if (change !== undefined) changes.set(name, change);
  }
  return changes;
}

function changeOf(writes: readonly TransactionWrite[]): CounterChange | undefined {
  return counterChange(writes.map(({ value }) => value as Uint8Array));
}

/** Finds the record of the increments. Returns false if they would replace an expired one, or create one with a TTL. */
function keepsExpiry(
  records: RecordTable,
  shard: Shard,
  writes: readonly TransactionWrite[],
  now: number,
): boolean {
  records.find(shard, (writes[0] as TransactionWrite).key, now);
  return records.version !== 0 || (!records.isExpired && writes.every(({ ttl }) => ttl === 'keep'));
}

/** Whether the result of `added`, and the success of all pending changes, are independent of which of them commit. */
function isIndependent(value: bigint, pending: readonly CounterChange[], added: CounterChange): boolean {
  const all = [...pending, added];
  const fall = ({ delta }: CounterChange): bigint => (delta < 0n ? delta : 0n);
  const rise = ({ delta }: CounterChange): bigint => (delta > 0n ? delta : 0n);
  const lowest = all.reduce((sum, change) => sum + fall(change), value);
  const highest = all.reduce((sum, change) => sum + rise(change), value);
  const alwaysFails = highest - rise(added) < added.low || lowest - fall(added) > added.high;
  return (
    alwaysFails || all.every((each) => lowest - fall(each) >= each.low && highest - rise(each) <= each.high)
  );
}

/** Returns the keys that the part can increment without waiting for the increments of other intents. */
export function joinableCounters(records: RecordTable, shard: Shard, part: Part, now: number): Set<string> {
  const names = new Set<string>();
  for (const [name, writes] of commutingIncrements(part)) {
    const pending = shard.transactions?.pendingChanges(name) ?? [];
    const change = pending.length === 0 ? undefined : changeOf(writes);
    if (change === undefined || !keepsExpiry(records, shard, writes, now)) continue;
    const value = records.version === 0 ? 0n : must(counterValue(records.value()), 'the value of a counter');
    if (isIndependent(value, pending, change)) names.add(name);
  }
  return names;
}

/** Returns the part to store in an intent: `evaluated`, but with the increments that others may join instead of their results. */
export function deferIncrements(
  records: RecordTable,
  shard: Shard,
  part: Part,
  evaluated: Part,
  now: number,
): Part {
  const increments = commutingIncrements(part);
  if (increments.size === 0) return evaluated;
  const writes = evaluated.writes.flatMap((result) => {
    const ofKey = increments.get(binaryText(result.key));
    return ofKey !== undefined && keepsExpiry(records, shard, ofKey, now) ? ofKey : [result];
  });
  return { ...evaluated, writes };
}

/**
 * Replaces the increments of a committed intent by puts. Their locks have postponed any expiry, so the records are read as
 * of time 0. Returns undefined if the intent does not belong to these records.
 */
export function evaluateIntent(records: RecordTable, shard: Shard, part: Part): Part | undefined {
  const evaluated = evaluateUpdates(records, shard, part, 0, Number.POSITIVE_INFINITY);
  return 'status' in evaluated ? undefined : evaluated;
}
