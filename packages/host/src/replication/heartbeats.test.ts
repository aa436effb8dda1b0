import { EMPTY_BYTES, type Message, MessageKind, Writer } from '@flotilla/base';
import type { PeerLinks } from '@flotilla/ports';
import { type HeartbeatAck, writeHeartbeats } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { OutboundMessages } from '../messaging/outbound.ts';
import type { Outbox } from '../messaging/outbox.ts';
import { Rounds } from '../read/lease.ts';
import type { LeaseReader } from '../read/lease-reader.ts';
import type { Replica } from '../replica/replica.ts';
import type { SnapshotSender } from '../snapshot/sender.ts';
import { hostTuning } from '../tuning.ts';
import type { AppendPacer } from './append-pacer.ts';
import { HeartbeatHandler, plainMessage } from './heartbeats.ts';
import { Quiescence } from './quiescence.ts';
import { HeartbeatState, QuiescenceState } from './state.ts';

const group = { gid: 1, incarnation: 1 };

/** Replica 1, which follows 2 in term 5. */
function follower() {
  const commits: number[] = [];
  const replica = {
    group,
    raftId: 1,
    heartbeats: new HeartbeatState(),
    quiet: new QuiescenceState(() => {}),
    isFromLeader: ({ from, term }: Message) => from === 2 && term === 5,
    staleness: { noteLeaderCommit: (index: number) => commits.push(index) },
    storeOf: () => 's2',
  };
  const asReplica = replica as unknown as Replica;
  const handler = new HeartbeatHandler({
    find: () => asReplica,
    step: () => {},
    rounds: new Rounds(),
    quiescence: new Quiescence({} as PeerLinks, hostTuning),
    now: () => 0,
  });
  const acks: HeartbeatAck[] = [];
  const outbox = { addAck: (_store: string, ack: HeartbeatAck) => acks.push(ack) } as unknown as Outbox;
  const outbound = new OutboundMessages(outbox, {} as SnapshotSender, {} as LeaseReader, {} as AppendPacer);
  return {
    commits,
    hear: (from: number, term: number, round: number): void => {
      const out = new Writer(128);
      writeHeartbeats(out, round, [
        {
          group,
          from,
          to: 1,
          term,
          commit: 0,
          leaderCommit: 7,
          answered: 0,
          quiesceAt: 0,
          context: EMPTY_BYTES,
        },
      ]);
      handler.onHeartbeats('s2', out.finish());
    },
    /** Returns the round that a heartbeat response echoes. */
    answer: (to: number, term: number): number | undefined => {
      outbound.send(asReplica, plainMessage(MessageKind.heartbeatResp, 1, to, term));
      return acks.pop()?.round;
    },
  };
}

describe('a heartbeat response', () => {
  test('echoes a round only to the leader and term that sent it', () => {
    const { hear: receive, answer: respond } = follower();
    receive(2, 5, 9);
    expect(respond(2, 5)).toBe(9);
    expect(respond(3, 5)).toBe(0);
    expect(respond(2, 4)).toBe(0);
  });

  test('ignores the rounds of a deposed leader', () => {
    const { hear: receive, answer: respond, commits } = follower();
    receive(3, 4, 8);
    expect(respond(3, 4)).toBe(0);
    receive(2, 5, 9);
    receive(3, 4, 10);
    expect(respond(2, 5)).toBe(9);
    // The deposed leader's commit index does not affect staleness either.
    expect(commits).toEqual([7]);
  });
});
