import type { StateStore } from '@flotilla/ports';
import { type Eviction, ItemKind, limits } from '@flotilla/wire';
import { itemRevision } from '../items/item-codec.ts';
import { ItemHandle } from '../items/item-handle.ts';
import { keyUnder, kindPrefixEnd } from '../records/keys.ts';
import { type Shard, ShardState } from '../shards/shard.ts';
import type { ShardTable } from '../shards/shard-table.ts';
import type { SessionCutoffs } from './session-cutoffs.ts';
import { isClosedRow } from './session-row.ts';
import type { SessionTable } from './session-table.ts';

/** Stored bytes after which a page of rows ends. */
const PAGE_BYTES = 65_536;

export interface RowSummary {
  readonly session: Uint8Array;
  /** The revision of the last change. */
  readonly revision: number;
  readonly isClosed: boolean;
}

/** Lists session rows for the leader, and applies its eviction entries. */
export class Evictions {
  readonly #store: StateStore;
  readonly #shards: ShardTable;
  readonly #sessions: SessionTable;
  readonly #cutoffs: SessionCutoffs;

  constructor(store: StateStore, shards: ShardTable, sessions: SessionTable, cutoffs: SessionCutoffs) {
    this.#store = store;
    this.#shards = shards;
    this.#sessions = sessions;
    this.#cutoffs = cutoffs;
  }

  /** Returns the serving shard that has the most rows. */
  fullest(): { shard: number; rows: number; revision: number } | undefined {
    let fullest: Shard | undefined;
    for (const shard of this.#shards.known)
      if (shard.state === ShardState.serving && shard.rowCount > (fullest?.rowCount ?? 0)) fullest = shard;
    return fullest && { shard: fullest.number, rows: fullest.rowCount, revision: fullest.revision };
  }

  /** Appends a page of rows, oldest session first. Returns the session at which the next page starts, if there is one. */
  list(number: number, from: Uint8Array, into: RowSummary[]): Uint8Array | undefined {
    const shard = this.#shards.get(number);
    if (shard?.state !== ShardState.serving) return undefined;
    this.#sessions.flush();
    const { rowHead } = shard;
    let bytes = 0;
    let next: Uint8Array | undefined;
    this.#store.scan(keyUnder(rowHead, from), kindPrefixEnd(rowHead), (key, stored) => {
      const session = new Uint8Array(key.subarray(rowHead.length));
      if (bytes >= PAGE_BYTES) next = session;
      else
        into.push({ session, revision: itemRevision(ItemKind.row, stored), isClosed: isClosedRow(stored) });
      bytes += stored.length;
      return next === undefined;
    });
    return next;
  }

  /** Removes the rows and raises the cutoffs in one revision, so that a move copies both or neither. */
  apply({ shard: number, revision, sessions }: Eviction): void {
    const shard = this.#shards.get(number);
    if (shard?.state !== ShardState.serving) return;
    this.#sessions.flush();
    const evicted: Omit<RowSummary, 'revision'>[] = [];
    let bytes = 0;
    for (const session of sessions) {
      if (bytes >= limits.removedBytes) break;
      const item = new ItemHandle().select(shard, ItemKind.row, session);
      const stored = this.#store.get(item.key);
      item.describe(stored);
      bytes += item.storedBytes;
      if (stored === undefined || item.revision > revision) continue;
      if (evicted.length === 0) shard.advanceRevision();
      evicted.push({ session, isClosed: isClosedRow(stored) });
      this.#sessions.delete(shard, item);
    }
    this.#cutoffs.raise(shard, evicted);
  }
}
