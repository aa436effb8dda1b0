import { compareBytes } from '@flotilla/base';
import { type JournalChange, JournalItemType } from '@flotilla/wire';
import type { Batches, Extent, Spool } from './spool.ts';

/** An external sort of a shard's journal, which keeps the last change of each item. */

/** The weight of the changes that are sorted in memory. */
const RUN_BYTES = 32 * 1024 * 1024;
/** The memory that a decoded change takes, besides its key and value. */
const CHANGE_BYTES = 256;
/** The runs that are merged at once. */
const FAN_IN = 16;

type Compare<T> = (left: T, right: T) => number;

export function byTypeAndKey(left: JournalChange, right: JournalChange): number {
  return left.type - right.type || compareBytes(left.key, right.key);
}

/** Merges two sorted sequences, and reads both to their ends. Of two equal items, it keeps that of `newer`. */
export async function* overlay<T>(
  older: Batches<T>,
  newer: AsyncGenerator<readonly T[]>,
  compare: Compare<T>,
): AsyncGenerator<readonly T[]> {
  try {
    let upper = await newer.next();
    let at = 0;
    for await (const lower of older) {
      let from = 0;
      while (upper.done !== true && from < lower.length) {
        const merged: T[] = [];
        const items = upper.value;
        while (from < lower.length && at < items.length) {
          const order = compare(lower[from] as T, items[at] as T);
          merged.push((order < 0 ? lower[from] : items[at++]) as T);
          if (order <= 0) from++;
        }
        yield merged;
        if (at === items.length) [upper, at] = [await newer.next(), 0];
      }
      if (from < lower.length) yield lower.slice(from);
    }
    if (upper.done !== true) yield upper.value.slice(at);
    yield* newer;
  } finally {
    await newer.return(undefined);
  }
}

/** `runs` is not empty, and has the oldest first. */
function merge(spool: Spool, runs: readonly Extent[]): AsyncGenerator<readonly JournalChange[]> {
  if (runs.length === 1) return spool.read(runs[0] as Extent);
  const half = runs.length >> 1;
  return overlay(merge(spool, runs.slice(0, half)), merge(spool, runs.slice(half)), byTypeAndKey);
}

async function mergeAll(spool: Spool, runs: readonly Extent[], onStep: () => void): Promise<Extent> {
  if (runs.length === 1) return runs[0] as Extent;
  const merged: Extent[] = [];
  for (let at = 0; at < runs.length; at += FAN_IN) {
    onStep();
    merged.push(await spool.append(merge(spool, runs.slice(at, at + FAN_IN))));
  }
  return mergeAll(spool, merged, onStep);
}

/** Each is sorted by type and key, and includes removals. */
export interface SortedChanges {
  readonly records: Extent;
  readonly systemItems: Extent;
}

/** Sorts a journal into `spool`. `onStep` may throw to end the work. */
export async function sortChanges(
  journal: Batches<JournalChange>,
  spool: Spool,
  onStep: () => void,
  runBytes: number = RUN_BYTES,
): Promise<SortedChanges> {
  const records: Extent[] = [];
  const systemItems: Extent[] = [];
  let pending: JournalChange[] = [];
  let bytes = 0;
  const endRun = async (): Promise<void> => {
    onStep();
    // The sort is stable, so the changes of an item keep their order.
    const last = pending
      .sort(byTypeAndKey)
      .filter(
        (change, at, all) =>
          at === all.length - 1 || byTypeAndKey(change, all[at + 1] as JournalChange) !== 0,
      );
    records.push(await spool.append([last.filter(({ type }) => type === JournalItemType.record)]));
    systemItems.push(await spool.append([last.filter(({ type }) => type !== JournalItemType.record)]));
    pending = [];
    bytes = 0;
  };
  for await (const changes of journal) {
    for (const change of changes) {
      pending.push(change);
      bytes += CHANGE_BYTES + change.key.length + (change.value?.length ?? 0);
      if (bytes >= runBytes) await endRun();
    }
  }
  await endRun();
  return {
    records: await mergeAll(spool, records, onStep),
    systemItems: await mergeAll(spool, systemItems, onStep),
  };
}
