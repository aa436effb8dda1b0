import type { RaftId } from '@flotilla/base';
import type { PeerLinks } from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import type { Replica } from '../replica/replica.ts';
import type { HostTuning } from '../tuning.ts';
import { ConditionBroadcast } from './condition-broadcast.ts';

const BYTES_MAX = 268_435_456;

/**
 * Bounds the log of a store that applies more slowly than its leaders write (decision 57). The store reports its backlog.
 * The leaders then stop replicating to it, because only they know whether a quorum needs it.
 */
export class ApplyBacklog {
  /** Which peers have reached the bound. */
  readonly condition: ConditionBroadcast;
  readonly #links: PeerLinks;
  readonly #bytesMax: number;
  #isFull = false;

  constructor(links: PeerLinks, tuning: HostTuning, now: () => number) {
    this.condition = new ConditionBroadcast(links, now, FrameKind.backlogFull, FrameKind.backlogDrained);
    this.#links = links;
    this.#bytesMax = tuning.applyBacklogBytesMax ?? BYTES_MAX;
  }

  /** True from when the local backlog exceeds the bound until half of the bound remains. */
  get isFull(): boolean {
    return this.#isFull;
  }

  tick(replicas: readonly Replica[]): void {
    let bytes = 0;
    for (const { broken, applied, raft, unappliedBytes } of replicas) {
      // Uncommitted entries may never be applied without further appends.
      if (broken === undefined && applied.index < raft.commitIndex) bytes += unappliedBytes;
    }
    this.#isFull = bytes > (this.#isFull ? this.#bytesMax / 2 : this.#bytesMax);
  }

  /** Whether the leader sends neither entries nor snapshots to a follower. The controller writes too little to matter. */
  isPaused(leader: Replica, follower: RaftId): boolean {
    if (!this.condition.holdsAnywhere || leader.group.gid === 0) return false;
    const storeId = leader.storeOf(follower);
    if (storeId === undefined || !this.condition.holdsAt(storeId)) return false;
    const isAvailable = (id: RaftId): boolean => this.#isAvailable(leader, id);
    return leader
      .voterSets()
      .every((ids) => !ids.includes(follower) || 2 * ids.filter(isAvailable).length > ids.length);
  }

  #isAvailable(leader: Replica, voter: RaftId): boolean {
    if (!leader.trail.hasOlderEntries(leader.raft.matchOf(voter))) return false;
    if (voter === leader.raftId) return true;
    const storeId = leader.storeOf(voter);
    return storeId !== undefined && this.#links.isUp(storeId) && !this.condition.holdsAt(storeId);
  }
}
