import { EMPTY_BYTES, type Message, MessageKind, Writer } from '@flotilla/base';
import type { PeerLinks } from '@flotilla/ports';
import { type BeatAck, writeBeats } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import type { AppendPacer } from './append-pacer.ts';
import { BeatHandler, HeartbeatState, plainMessage } from './beats.ts';
import { Departures } from './departures.ts';
import { Rounds } from './lease.ts';
import type { Outbox } from './outbox.ts';
import { Quiescence, Quiet } from './quiescence.ts';
import type { LeaseReader } from './reads.ts';
import type { Replica } from './replica.ts';
import type { SnapshotSender } from './snapshot-sender.ts';
import { hostTuning } from './tuning.ts';

const group = { gid: 1, incarnation: 1 };

/** Replica 1, which follows 2 in term 5. */
function follower() {
  const commits: number[] = [];
  const replica = {
    group,
    raftId: 1,
    heartbeats: new HeartbeatState(),
    quiet: new Quiet(() => {}),
    isFromLeader: ({ from, term }: Message) => from === 2 && term === 5,
    staleness: { noteLeaderCommit: (index: number) => commits.push(index) },
    storeOf: () => 's2',
  };
  const asReplica = replica as unknown as Replica;
  const beats = new BeatHandler({
    find: () => asReplica,
    step: () => {},
    rounds: new Rounds(),
    quiescence: new Quiescence({} as PeerLinks, hostTuning),
    now: () => 0,
  });
  const acks: BeatAck[] = [];
  const outbox = { addAck: (_store: string, ack: BeatAck) => acks.push(ack) } as unknown as Outbox;
  const departures = new Departures(outbox, {} as SnapshotSender, {} as LeaseReader, {} as AppendPacer);
  return {
    commits,
    hear: (from: number, term: number, round: number): void => {
      const out = new Writer(128);
      writeBeats(out, round, [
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
      beats.onBeats('s2', out.finish());
    },
    /** Returns the round that a heartbeat response echoes. */
    answer: (to: number, term: number): number | undefined => {
      departures.send(asReplica, plainMessage(MessageKind.heartbeatResp, 1, to, term));
      return acks.pop()?.round;
    },
  };
}

describe('a heartbeat response', () => {
  test('echoes a round only to the leader and term that sent it', () => {
    const { hear, answer } = follower();
    hear(2, 5, 9);
    expect(answer(2, 5)).toBe(9);
    expect(answer(3, 5)).toBe(0);
    expect(answer(2, 4)).toBe(0);
  });

  test('ignores the rounds of a deposed leader', () => {
    const { hear, answer, commits } = follower();
    hear(3, 4, 8);
    expect(answer(3, 4)).toBe(0);
    hear(2, 5, 9);
    hear(3, 4, 10);
    expect(answer(2, 5)).toBe(9);
    // The deposed leader's commit index does not affect staleness either.
    expect(commits).toEqual([7]);
  });
});
