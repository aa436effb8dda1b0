import type { Hasher, StateStore } from '@flotilla/ports';
import { limits, type SplitEntry } from '@flotilla/wire';
import { halvesOf, splitObstacle } from '@flotilla/wire/internal/extent';
import { upperHalf } from '@flotilla/wire/internal/shard-map';
import type { JournalTable } from '../backup/journal-table.ts';
import { ShardMismatchError } from '../integrity/shard-check.ts';
import type { ItemWriter } from '../items/item-writer.ts';
import type { Purge } from '../moves/purge.ts';
import type { SessionTable } from '../sessions/session-table.ts';
import { type Shard, ShardState } from '../shards/shard.ts';
import type { ShardTable } from '../shards/shard-table.ts';
import type { SystemItems } from '../system/system-items.ts';
import type { TransactionTable } from '../transactions/transaction-table.ts';
import type { Split } from './split.ts';
import { addSplitPoint, setFirstExtent } from './split-points.ts';

export interface SplitApplierOptions {
  readonly store: StateStore;
  readonly hasher: Hasher;
  readonly writer: ItemWriter;
  readonly shards: ShardTable;
  readonly sessions: SessionTable;
  readonly items: SystemItems;
  readonly transactions: TransactionTable;
  readonly journals: JournalTable;
  readonly purge: Purge;
  /** Called for each half when it starts to serve. */
  readonly activated: (shard: Shard) => void;
}

/** Applies split entries (docs/internals/sharding.md). They may be delayed or repeated; one that does not match the state has no effect. */
export class SplitApplier {
  readonly #options: SplitApplierOptions;

  constructor(options: SplitApplierOptions) {
    this.#options = options;
  }

  apply(index: number, entry: SplitEntry): void {
    const { shards, purge } = this.#options;
    const { id, depth, division, cancel } = entry;
    const shard = shards.get(entry.shard);
    if (shard?.state !== ShardState.serving) return;
    if (shard.depth !== depth || id <= shard.fence) return;
    if (shards.layout !== (cancel || division ? 'range' : 'hash')) return;
    // The new number has no shard record yet, and a later split has another generation, so the number can be reused.
    if (cancel) purge.dropAfter(shard, index, () => shard.raiseFence(id));
    else this.#advance(shard, entry, index);
  }

  #advance(shard: Shard, entry: SplitEntry, index: number): void {
    const { store, hasher, writer, shards, sessions, transactions, journals } = this.#options;
    const number = this.#newNumber(shard, entry);
    if (number === undefined || shard.openExport !== undefined) return;
    if ((shards.get(number)?.state ?? ShardState.absent) !== ShardState.absent) return;
    sessions.flush();
    journals.beforeSplitStep(shard);
    const split =
      shard.split ??
      shard.openSplit(
        number,
        index,
        entry.division && { rule: entry.division.rule, extent: shards.extentOf(shard) },
      );
    const { lower, upper, others } = split.advance(store, hasher, shard, entry.bytesMax);
    writer.insertUnobserved(split.lower, lower);
    writer.insertUnobserved(split.upper, upper);
    for (const { kind, name, stored } of others) writer.copyToHalves(shard, split, kind, name, stored);
    shard.dirty = true;
    if (!shard.isAboutToSplit) return;
    // An intent is resolved in one shard, so it cannot be divided.
    if ((shard.transactions?.intents.size ?? 0) > 0) transactions.woundAll(shard);
    else this.#switch(shard, split, entry.id, index);
  }

  /** Returns the number of the upper half, or undefined if the shard cannot split as the entry asks. */
  #newNumber(shard: Shard, { division }: SplitEntry): number | undefined {
    const { shards } = this.#options;
    if (division === undefined) {
      const count = shards.countAt(shard.depth, shard);
      return shard.number < count && 2 * count <= limits.shardCountMax
        ? upperHalf(shard.number, count)
        : undefined;
    }
    const isPossible =
      shard.split?.follows(division) ??
      splitObstacle(shards.extentOf(shard), shard.depth, division.rule) === undefined;
    return isPossible && division.upper > shard.number ? division.upper : undefined;
  }

  #switch(shard: Shard, split: Split, id: number, index: number): void {
    const { shards, items, journals, purge, activated } = this.#options;
    // Each replica has copied from its own disk. The others switch now, so this one must not continue without them.
    if (!split.addsUpTo(shard)) {
      throw new ShardMismatchError(`shard ${shard.number}: its halves do not match its digests`, {
        shard: shard.number,
      });
    }
    shard.feeds?.markAllChanged();
    const upper = shards.getOrCreate(split.upper.number);
    purge.dropAfter(shard, index, () => shard.finishSplit(upper, id));
    if (split.range === undefined) {
      for (const half of [shard, upper]) addSplitPoint(items, half);
    } else {
      const { rule, extent } = split.range;
      shard.firstExtent ??= extent;
      addSplitPoint(items, shard, { rule, upper: upper.number });
      setFirstExtent(items, upper, halvesOf(extent, rule)[1]);
    }
    for (const half of [shard, upper]) activated(half);
    journals.afterSwitch(shard, upper);
  }
}
