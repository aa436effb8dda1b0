import { compareBytes, plainBytes } from '@flotilla/base';
import { type JournalChange, JournalItemType } from '@flotilla/wire';
import type { Batches, Extent, Spool } from './spool.ts';

/** An external sort of changes, which keeps the last change of each item. */

/** The weight of the changes that are sorted in memory. */
const RUN_BYTES = 32 * 1024 * 1024;
/** The memory that a decoded change takes, besides its key and value. */
const CHANGE_BYTES = 256;
/** The runs that are merged at once. */
const FAN_IN = 32;

type Compare<T> = (left: T, right: T) => number;

export function byTypeAndKey(left: JournalChange, right: JournalChange): number {
  return left.type - right.type || compareBytes(left.key, right.key);
}

/** A view would keep its whole block in memory. */
function copyOf(bytes: Uint8Array): Uint8Array {
  return plainBytes(Buffer.from(bytes));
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

/** `runs` has the oldest first. */
export function merge(spool: Spool, runs: readonly Extent[]): AsyncGenerator<readonly JournalChange[]> {
  if (runs.length <= 1) return spool.read(runs[0] ?? { at: 0, bytes: 0 });
  const half = runs.length >> 1;
  return overlay(merge(spool, runs.slice(0, half)), merge(spool, runs.slice(half)), byTypeAndKey);
}

/**
 * Sorts changes in memory, and in a spool once they exceed `runBytes`.
 * @internal
 */
export class ChangeSorter {
  readonly #spool: Spool;
  readonly #runBytes: number;
  #runs: Extent[] = [];
  #pending: JournalChange[] = [];
  #bytes = 0;
  #spilled: Promise<unknown> = Promise.resolve();

  constructor(spool: Spool, runBytes: number = RUN_BYTES) {
    this.#spool = spool;
    this.#runBytes = runBytes;
  }

  /** Copies the changes. Calls may overlap. */
  async add(changes: readonly JournalChange[]): Promise<void> {
    for (const change of changes) {
      this.#pending.push({ ...change, key: copyOf(change.key), value: change.value && copyOf(change.value) });
      this.#bytes += CHANGE_BYTES + change.key.length + (change.value?.length ?? 0);
      if (this.#bytes >= this.#runBytes) this.#spill();
    }
    await this.#spilled;
  }

  /** Returns the result after the last `add`. Reading it appends nothing to the spool. `onStep` may throw to end the work. */
  async finish(onStep?: () => void): Promise<Batches<JournalChange>> {
    const spool = this.#spool;
    if (this.#runs.length === 0) return [this.#takePending()];
    this.#spill();
    await this.#spilled;
    while (this.#runs.length > FAN_IN) {
      const merged: Extent[] = [];
      while (this.#runs.length > 0) {
        onStep?.();
        merged.push(await spool.append(merge(spool, this.#runs.splice(0, FAN_IN))));
      }
      this.#runs = merged;
    }
    return merge(spool, this.#runs);
  }

  #spill(): void {
    const run = this.#takePending();
    this.#spilled = this.#spilled.then(async () => this.#runs.push(await this.#spool.append([run])));
  }

  #takePending(): JournalChange[] {
    // The sort is stable, so the changes of an item keep their order.
    const all = this.#pending.sort(byTypeAndKey);
    [this.#pending, this.#bytes] = [[], 0];
    return all.filter(
      (change, at) => at === all.length - 1 || byTypeAndKey(change, all[at + 1] as JournalChange) !== 0,
    );
  }
}

/** Each is sorted by type and key, and includes removals. */
export interface SortedChanges {
  /** By the index of the last boundary that is not after their keys. */
  readonly records: ReadonlyMap<number, Extent>;
  readonly systemItems: Extent;
}

/** Appends sorted records, and returns where those of each range are. A reader then needs only its part of a journal. */
async function appendRanges(
  spool: Spool,
  sorted: Batches<JournalChange>,
  boundaries: readonly Uint8Array[],
): Promise<Map<number, Extent>> {
  const extents = new Map<number, Extent>();
  let last = 0;
  const rangeOf = ({ key }: JournalChange): number => {
    while (last + 1 < boundaries.length && compareBytes(boundaries[last + 1] as Uint8Array, key) <= 0) last++;
    return last;
  };
  for await (const batch of sorted) {
    for (const [range, changes] of Map.groupBy(batch, rangeOf)) {
      const added = await spool.append([changes]);
      const { at } = extents.get(range) ?? added;
      extents.set(range, { at, bytes: added.at + added.bytes - at });
    }
  }
  return extents;
}

/** Sorts a journal into `spool`. `boundaries` ascend from the empty key. `onStep` may throw to end the work. */
export async function sortChanges(
  journal: Batches<JournalChange>,
  spool: Spool,
  boundaries: readonly Uint8Array[],
  onStep: () => void,
  runBytes: number = RUN_BYTES,
): Promise<SortedChanges> {
  const records = new ChangeSorter(spool, runBytes);
  const systemItems = new ChangeSorter(spool, runBytes);
  for await (const changes of journal) {
    onStep();
    await records.add(changes.filter(({ type }) => type === JournalItemType.record));
    await systemItems.add(changes.filter(({ type }) => type !== JournalItemType.record));
  }
  return {
    records: await appendRanges(spool, await records.finish(onStep), boundaries),
    systemItems: await spool.append(await systemItems.finish(onStep)),
  };
}
