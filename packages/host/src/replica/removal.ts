import {
  CorruptionError,
  type GroupName,
  groupNameText,
  must,
  prefixEnd,
  type RaftId,
  sameGroup,
} from '@flotilla/base';
import type { ReplicaRecord } from '@flotilla/ports';
import type { PendingCommits } from '../disk/pending-commits.ts';
import type { HostOptions, HostPorts } from '../host-ports.ts';
import { generationPrefix, groupPrefix } from './layout.ts';
import type { Replica } from './replica.ts';

interface PendingRemoval {
  readonly group: GroupName;
  readonly generation: number;
  /** Undefined if the replica had no readable record. */
  readonly former: ReplicaRecord | undefined;
  readonly waiting: (() => void)[];
}

/**
 * Removes replicas from storage: first it writes the tombstone, then it releases the state. After a crash in
 * between, the next start releases the state. The reverse order would leave a log without a state, which
 * looks like corruption.
 *
 * The state of a voter that is rebuilt on this store stays until its replacement is a voter, because the other replicas
 * may be lost before then.
 */
export class ReplicaRemoval {
  readonly #ports: HostPorts;
  readonly #logCommits: PendingCommits;
  readonly #failed: (what: string, cause: Error) => void;
  /** Removals whose tombstone is not yet durable, by gid. */
  readonly #pending = new Map<number, PendingRemoval>();
  /** The last generation of each state that is kept for a rebuild, by gid. */
  readonly #kept = new Map<number, Pick<ReplicaRecord, 'group' | 'generation'>>();
  readonly #listedVoter: HostOptions['listedVoter'];
  #stopped = false;

  constructor(
    ports: HostPorts,
    { listedVoter }: HostOptions,
    logCommits: PendingCommits,
    failed: (what: string, cause: Error) => void,
  ) {
    this.#listedVoter = listedVoter;
    this.#ports = ports;
    this.#logCommits = logCommits;
    this.#failed = failed;
  }

  stop(): void {
    this.#stopped = true;
  }

  has(gid: number): boolean {
    return this.#pending.has(gid);
  }

  /**
   * Starts the removal of a replica. The replica must have stopped writing. `raftId` is the highest ID that must not
   * be reused, and `generation` is the last one that may hold its data.
   */
  begin(group: GroupName, raftId: RaftId, generation: number): void {
    const former = this.#ports.logStore
      .replicas()
      .find((each) => sameGroup(each.group, group) && !each.removed);
    this.#pending.set(group.gid, { group, generation, former, waiting: [] });
    const confState = { voters: [], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
    const tombstone: ReplicaRecord = {
      group,
      // If the record is unreadable and the group is gone, any ID works, because the group is never created
      // again.
      raftId: Math.max(raftId, 1),
      generation,
      start: { index: 0, term: 0, confState },
      removed: true,
    };
    const done = (failure: Error | undefined): void => {
      if (this.#stopped) return;
      if (failure === undefined) this.#end(group);
      else this.#failed(`the tombstone of group ${groupNameText(group)} could not be written`, failure);
    };
    this.#ports.logStore.commit([{ group, replica: tombstone }], this.#logCommits.track(done));
  }

  /** Calls `done` when the removal is durable, or immediately if none is in progress. */
  whenDone(group: GroupName, done: () => void): void {
    const open = this.#pending.get(group.gid);
    if (open !== undefined && sameGroup(open.group, group)) open.waiting.push(done);
    else done();
  }

  #end(group: GroupName): void {
    const { generation, former, waiting } = must(
      this.#pending.get(group.gid),
      'a removal completes only once',
    );
    this.#pending.delete(group.gid);
    const isKept = !this.releaseState(group, generation);
    // The partial copies of failed replacements must not accumulate.
    if (isKept && former !== undefined && former.raftId !== this.#listedVoter?.(group))
      this.#release(group, former.generation, generation);
    this.#commit();
    this.#ports.log.log('info', 'replica-removed', { group: groupNameText(group) });
    for (const done of waiting) done();
  }

  /**
   * Releases any remaining state of a removed replica, but only up to its last generation: deletion is
   * asynchronous, and a new replica may be using the next generation by then. Returns false if the state is kept.
   */
  releaseState(group: GroupName, generation: number, successor?: Replica): boolean {
    const voter = this.#listedVoter?.(group);
    const isReplaced = voter === undefined || (successor?.raftId === voter && successor.broken === undefined);
    if (isReplaced) this.#release(group, 0, generation);
    else this.#kept.set(group.gid, { group, generation });
    return isReplaced;
  }

  releaseKept(successorOf: (group: GroupName) => Replica | undefined): void {
    if (this.#stopped) return;
    for (const [gid, { group, generation }] of this.#kept) {
      if (!this.releaseState(group, generation, successorOf(group))) continue;
      this.#kept.delete(gid);
      this.#commit();
    }
  }

  /**
   * Commits the state. A range is released only after the open transaction commits, and no other commit may be
   * coming.
   */
  #commit(): void {
    this.#ports.stateStore.commit((failure) => {
      if (failure !== undefined && !this.#stopped) this.#failed('a commit of the state failed', failure);
    });
  }

  #release(group: GroupName, first: number, last: number): void {
    const { stateStore } = this.#ports;
    const begin = first === 0 ? groupPrefix(group) : generationPrefix(group, first);
    const end = must(prefixEnd(generationPrefix(group, last)), 'no group has the highest id');
    let isEmpty = true;
    try {
      stateStore.scan(begin, end, () => {
        isEmpty = false;
        return false;
      });
    } catch (cause) {
      // Unreadable data counts as present.
      if (!(cause instanceof CorruptionError)) throw cause;
      isEmpty = false;
    }
    if (!isEmpty) stateStore.release(begin, end);
  }
}
