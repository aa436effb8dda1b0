import { EMPTY_BYTES, keyAfter, Writer } from '@flotilla/base';
import type { Hasher, StateStore, StateView } from '@flotilla/ports';
import { ChangeIndex } from '../moves/change-index.ts';
import { KeySpace, Kind, kindPrefixEnd } from '../records/keys.ts';
import { recordExpiresAt, recordValue } from '../records/record-table.ts';
import { Shard, ShardState } from '../shards/shard.ts';
import { readShard, writeShard } from '../shards/shard-record.ts';
import type { ShardStatus } from '../shards/shard-status.ts';
import { addSplitPoint, loadSplitPoints } from '../split/split-points.ts';
import { SystemItems, SystemItemType } from '../system/system-items.ts';

/** Reads and changes the shards of a stopped replica, outside the log and the rules of moves. */

const PAGE_BYTES = 1024 * 1024;

export interface ShardAssignment {
  /** The epoch of each shard that the group is to serve. */
  readonly epochs: ReadonlyMap<number, number>;
  /** The depth of a shard that starts empty or from an unfinished copy. Any other keeps its own. */
  readonly depth: number;
  /** Closes all moves up to this ID. */
  readonly fence: number;
  /** Above the revision of every copy. */
  readonly revision: number;
  /** The generation of a shard that starts empty: an index above the replica's last entry. */
  readonly index: number;
}

export interface StoredGroup {
  readonly store: StateStore;
  readonly prefix: Uint8Array;
  readonly hasher: Hasher;
}

/**
 * Makes the group serve exactly the assigned shards, from whatever copy it has, and drops its other copies. `known`
 * lists the shards that have a record. The next load deletes the dropped generations.
 */
export function assignShards(
  group: StoredGroup,
  known: readonly number[],
  assignment: ShardAssignment,
): void {
  const { store, prefix } = group;
  const keys = new KeySpace(prefix);
  for (const number of new Set([...known, ...assignment.epochs.keys()])) {
    const shard = new Shard(number, keys);
    const epoch = assignment.epochs.get(number);
    if (epoch !== undefined) {
      const stored = store.get(shard.key);
      if (stored !== undefined) readShard(stored, shard);
      serve(group, shard, epoch, assignment);
    }
    shard.fence = assignment.fence;
    const out = new Writer(128);
    writeShard(out, shard);
    store.put(shard.key, out.take());
  }
}

function serve(
  group: StoredGroup,
  shard: Shard,
  epoch: number,
  { depth, fence, revision, index }: ShardAssignment,
): void {
  const mayLackDepth = shard.state === ShardState.absent || shard.staging?.isComplete === false;
  if (shard.state === ShardState.absent) shard.activateEmpty(fence, epoch, index);
  if (shard.state === ShardState.importing) dropWatchItems(group, shard);
  shard.state = ShardState.serving;
  shard.moveId = fence;
  shard.epoch = epoch;
  shard.revision = revision;
  shard.hintGid = 0;
  shard.hintEpoch = 0;
  shard.openExport = undefined;
  shard.staging = undefined;
  shard.mark = undefined;
  shard.split = undefined;
  if (mayLackDepth) raiseDepth(group, shard, depth);
}

function raiseDepth({ store, hasher }: StoredGroup, shard: Shard, depth: number): void {
  const items = new SystemItems(store, hasher, new ChangeIndex(store));
  loadSplitPoints(store, shard);
  while (shard.depth < depth) addSplitPoint(items, shard);
}

/** The items of a staged copy are from different revisions, so its history may have gaps. */
function dropWatchItems({ store, hasher }: StoredGroup, shard: Shard): void {
  const items = new SystemItems(store, hasher, new ChangeIndex(store));
  for (const type of [SystemItemType.feed, SystemItemType.event]) {
    const ids: Uint8Array[] = [];
    items.scan(shard, type, EMPTY_BYTES, (id) => ids.push(id.slice()) > 0);
    for (const id of ids) items.delete(shard, type, id);
  }
}

export interface StoredRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** 0 if the record does not expire. */
  readonly expiresAt: number;
}

/** Yields the records of a copy in key order or its reverse, including expired ones, up to the first corrupt one. */
export function* storedRecords(
  state: StateView,
  prefix: Uint8Array,
  { shard, generation }: Pick<ShardStatus, 'shard' | 'generation'>,
  reverse: boolean,
): Generator<StoredRecord> {
  const head = new KeySpace(prefix).head(shard, generation, Kind.record);
  let from = head;
  let to = kindPrefixEnd(head);
  for (let bytes = PAGE_BYTES; bytes >= PAGE_BYTES; ) {
    const page: StoredRecord[] = [];
    bytes = 0;
    const visit = (key: Uint8Array, stored: Uint8Array): boolean => {
      page.push({
        key: Uint8Array.from(key.subarray(head.length)),
        value: Uint8Array.from(recordValue(stored)),
        expiresAt: recordExpiresAt(stored),
      });
      bytes += key.length + stored.length;
      if (bytes < PAGE_BYTES) return true;
      if (reverse) to = Uint8Array.from(key);
      else from = keyAfter(key);
      return false;
    };
    try {
      state.scan(from, to, visit, { reverse });
    } finally {
      yield* page;
    }
  }
}
