import {
  EMPTY_BYTES,
  type GroupName,
  type Message,
  MessageKind,
  type RaftId,
  type StoreId,
} from '@flotilla/base';
import { readHeartbeatAcks, readHeartbeats } from '@flotilla/wire';
import type { Rounds } from '../read/lease.ts';
import type { Replica } from '../replica/replica.ts';
import type { Quiescence } from './quiescence.ts';

export function plainMessage(kind: MessageKind, from: RaftId, to: RaftId, term: number): Message {
  return {
    kind,
    from,
    to,
    term,
    logTerm: 0,
    index: 0,
    commit: 0,
    vote: 0,
    reject: false,
    rejectHint: 0,
    entries: [],
    snapshot: undefined,
    context: EMPTY_BYTES,
    responses: [],
  };
}

/**
 * Handles coalesced heartbeats: all groups between two stores share one frame, as do the responses. A
 * response echoes the round only if the replica gave its vote promise, on which the leader's lease depends.
 */
export class HeartbeatHandler {
  readonly #find: (group: GroupName, from: RaftId, storeId: StoreId) => Replica | undefined;
  readonly #step: (replica: Replica, message: Message) => void;
  readonly #rounds: Rounds;
  readonly #quiescence: Quiescence;
  readonly #now: () => number;

  constructor(options: {
    /** Returns the group's local replica if the sender is a member. */
    readonly find: (group: GroupName, from: RaftId, storeId: StoreId) => Replica | undefined;
    /** Steps the message, and renews the vote promise if it came from the current leader. */
    readonly step: (replica: Replica, message: Message) => void;
    readonly rounds: Rounds;
    readonly quiescence: Quiescence;
    readonly now: () => number;
  }) {
    this.#find = options.find;
    this.#step = options.step;
    this.#rounds = options.rounds;
    this.#quiescence = options.quiescence;
    this.#now = options.now;
  }

  onHeartbeats(storeId: StoreId, body: Uint8Array): void {
    const { round, beats } = readHeartbeats(body);
    for (const beat of beats) {
      const replica = this.#find(beat.group, beat.from, storeId);
      if (replica === undefined || beat.to !== replica.raftId) continue;
      const message: Message = {
        ...plainMessage(MessageKind.heartbeat, beat.from, beat.to, beat.term),
        commit: beat.commit,
        context: beat.context,
      };
      this.#step(replica, message);
      // Older rounds from the same leader may still await a response. The newest round covers them.
      if (!replica.isFromLeader(message)) continue;
      this.#quiescence.onHeartbeat(replica, beat);
      replica.heartbeats.echo = { to: beat.from, term: beat.term, round };
      const sentAfter = replica.heartbeats.age.sentAfter(beat, round, this.#now());
      if (beat.leaderCommit > 0) replica.staleness.noteLeaderCommit(beat.leaderCommit, sentAfter);
    }
  }

  onAcks(storeId: StoreId, body: Uint8Array): void {
    for (const ack of readHeartbeatAcks(body)) {
      const replica = this.#find(ack.group, ack.from, storeId);
      if (replica === undefined || ack.to !== replica.raftId) continue;
      const stamp = this.#rounds.timestampOf(ack.round);
      if (stamp !== undefined && replica.isLeader && ack.term === replica.raft.term) {
        replica.lease.answered(ack.from, ack.term, stamp);
        replica.heartbeats.responsesOf(ack.from).arrived(ack.round, this.#now());
      }
      this.#quiescence.onHeartbeatAck(replica, ack);
      this.#step(replica, {
        ...plainMessage(MessageKind.heartbeatResp, ack.from, ack.to, ack.term),
        context: ack.context,
      });
    }
  }
}
