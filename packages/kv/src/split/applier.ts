import type { Hasher, StateStore } from '@flotilla/ports';
import { limits, type SplitEntry } from '@flotilla/wire';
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
import { addSplitPoint } from './split-points.ts';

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

/** Applies split entries (decision 83). They may be delayed or repeated; one that does not match the state has no effect. */
export class SplitApplier {
  readonly #options: SplitApplierOptions;

  constructor(options: SplitApplierOptions) {
    this.#options = options;
  }

  apply(index: number, entry: SplitEntry): void {
    const { store, hasher, writer, shards, sessions, transactions, journals } = this.#options;
    const shard = shards.get(entry.shard);
    if (shard === undefined || !this.#matches(shard, entry)) return;
    sessions.flush();
    journals.beforeSplitStep(shard);
    const split = shard.split ?? shard.openSplit(upperHalf(shard.number, shards.countAt(shard.depth)), index);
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

  #matches(shard: Shard, { id, depth }: SplitEntry): boolean {
    const { shards } = this.#options;
    if (shard.state !== ShardState.serving || shard.openExport !== undefined) return false;
    if (shard.depth !== depth || id <= shard.fence) return false;
    const count = shards.countAt(shard.depth);
    const upperState = shards.get(upperHalf(shard.number, count))?.state ?? ShardState.absent;
    return shard.number < count && 2 * count <= limits.shardCountMax && upperState === ShardState.absent;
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
    purge.drop(shard.number, shard.generation, index);
    const upper = shards.getOrCreate(split.upper.number);
    shard.finishSplit(upper, id);
    for (const half of [shard, upper]) {
      addSplitPoint(items, half);
      activated(half);
    }
    journals.afterSwitch(shard, upper);
  }
}
