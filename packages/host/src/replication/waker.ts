import { MessageKind } from '@flotilla/base';
import type { TurnScheduler } from '../loop/scheduler.ts';
import type { OutboundMessages } from '../messaging/outbound.ts';
import type { ReplicaRegistry } from '../replica/registry.ts';
import type { Replica } from '../replica/replica.ts';
import { plainMessage } from './heartbeats.ts';
import type { Quiescence } from './quiescence.ts';

const CHECK_INTERVAL_MS = 500;

interface Dependencies {
  readonly scheduler: TurnScheduler;
  readonly registry: ReplicaRegistry;
  readonly quiescence: Quiescence;
  readonly outbound: OutboundMessages;
}

/** Wakes quiesced groups, which cannot detect a failed leader through missing heartbeats. */
export class GroupWaker {
  readonly #deps: Dependencies;
  #nextCheckAt = 0;

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  /** Wakes the replica. A follower also prompts its leader to resume heartbeats. */
  wake(replica: Replica): void {
    const { quiet, raft, raftId } = replica;
    if (!quiet.isQuiesced || replica.broken !== undefined) return;
    quiet.end();
    if (replica.isLeader) return;
    const prompt = plainMessage(MessageKind.heartbeatResp, raftId, raft.leaderId, raft.term);
    this.#deps.outbound.send(replica, prompt);
    this.#deps.scheduler.requestTurn();
  }

  /** Sends the last heartbeat of a failed leader, so that its followers resume their election timers. */
  wakeFollowers(replica: Replica): void {
    const { quiet, members, raftId, leadership } = replica;
    quiet.end();
    for (const { raftId: to } of members) {
      if (to === raftId) continue;
      this.#deps.outbound.send(replica, plainMessage(MessageKind.heartbeat, raftId, to, leadership.term));
    }
  }

  /** Wakes the followers of leaders on unresponsive stores: a machine that loses power closes no connection. */
  tick(now: number): void {
    if (now < this.#nextCheckAt) return;
    this.#nextCheckAt = now + CHECK_INTERVAL_MS;
    const unresponsive = this.#deps.quiescence.unresponsiveStores();
    if (unresponsive.size === 0) return;
    for (const replica of this.#deps.registry.all()) {
      const leader = replica.quiet.isQuiesced ? replica.leaderStore() : undefined;
      if (leader !== undefined && unresponsive.has(leader)) this.wake(replica);
    }
  }
}
