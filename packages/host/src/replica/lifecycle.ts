import type { GroupName, RaftId } from '@flotilla/base';
import type { Failpoints } from '@flotilla/ports';
import type { ReplicaPlace } from '@flotilla/wire';
import type { Failover } from '../leadership/failover.ts';
import type { LeadershipTracker } from '../leadership/tracker.ts';
import type { Applier } from '../loop/applier.ts';
import type { Committer } from '../loop/committer.ts';
import type { TurnScheduler } from '../loop/scheduler.ts';
import type { ReadScheduler } from '../read/read-scheduler.ts';
import type { GroupWaker } from '../replication/waker.ts';
import type { SnapshotReceiver } from '../snapshot/receiver.ts';
import type { HostTuning } from '../tuning.ts';
import { isNewerFormat } from './faults.ts';
import type { ReplicaRegistry } from './registry.ts';
import type { Replica } from './replica.ts';

interface Dependencies {
  readonly scheduler: TurnScheduler;
  readonly registry: ReplicaRegistry;
  readonly failover: Failover;
  readonly leadership: LeadershipTracker;
  readonly waker: GroupWaker;
  readonly reads: ReadScheduler;
  readonly applier: Applier;
  readonly committer: Committer;
  readonly receiver: SnapshotReceiver;
  readonly tuning: HostTuning;
  readonly now: () => number;
  readonly failpoints: Failpoints;
}

/** Brings replicas into the host loop, and takes them out when they are removed or fail. */
export class ReplicaLifecycle {
  readonly #deps: Dependencies;

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  openAll(): void {
    const { registry, failover, now } = this.#deps;
    const holdBackUntil = now() + this.#holdBackMs();
    for (const replica of registry.openAll(holdBackUntil)) {
      failover.started(replica, replica.isAlone ? now() : holdBackUntil);
    }
  }

  create(
    group: GroupName,
    raftId: RaftId,
    initialMembers: readonly ReplicaPlace[],
    done: (refused: string | undefined) => void,
  ): void {
    const { scheduler, registry, failover } = this.#deps;
    if (scheduler.isStopped) return;
    registry.create(group, raftId, initialMembers, (replica, refused) => {
      if (scheduler.isStopped) return;
      if (replica !== undefined) {
        if (replica.raft.promotable) failover.created(replica);
        scheduler.schedule(replica);
      }
      done(refused);
    });
  }

  destroy(group: GroupName, lastRaftId: RaftId, done: (refused: string | undefined) => void): void {
    const { scheduler, registry } = this.#deps;
    if (scheduler.isStopped) return;
    const replica = registry.find(group);
    if (replica !== undefined) this.#detach(replica);
    registry.remove(group, lastRaftId, (refused) => {
      if (!scheduler.isStopped) done(refused);
    });
  }

  /** Stops a replica whose data is corrupt or has a newer format. */
  fail(replica: Replica, cause: Error): void {
    if (isNewerFormat(cause)) this.suspend(replica, cause);
    else if (replica.broken === undefined) this.quarantine(replica, cause);
  }

  suspend(replica: Replica, cause: Error): void {
    // Flushes what was applied, because a restart continues from the stored state.
    this.#deps.applier.drop(replica);
    if (replica.broken !== undefined) return;
    this.#deps.registry.suspend(replica, cause);
    this.#stop(replica);
  }

  quarantine(replica: Replica, cause: Error): void {
    const wasRunning = replica.broken === undefined;
    this.#deps.registry.quarantine(replica, cause);
    if (wasRunning) this.#stop(replica);
  }

  #stop(replica: Replica): void {
    if (replica.leadership.isActive) this.#deps.waker.wakeFollowers(replica);
    this.#detach(replica);
  }

  /** Fails all requests that wait for the replica and cancels its background work. */
  #detach(replica: Replica): void {
    const { reads, applier, receiver, failover, scheduler, leadership } = this.#deps;
    replica.proposals.refuseWaiting();
    reads.drop(replica);
    applier.drop(replica);
    this.#deps.committer.drop(replica);
    receiver.forget(replica);
    failover.forget(replica);
    scheduler.forget(replica);
    if (replica.leadership.isActive) leadership.end(replica);
    else replica.proposals.losePending();
    // The next turn sends the replies to the failed requests.
    scheduler.requestTurn();
  }

  /** How long a starting store grants no vote: a promise from before the restart may still hold. */
  #holdBackMs(): number {
    const { tuning, failpoints } = this.#deps;
    return tuning.promiseMs * (failpoints.take('hold-back-longer') ? 2 : 1);
  }
}
