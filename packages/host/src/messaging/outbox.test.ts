import { EMPTY_BYTES, EntryKind, type Message, MessageKind, Reader } from '@flotilla/base';
import type { PeerLinks } from '@flotilla/ports';
import { FrameKind, limits, readHeartbeatAcks, readHeartbeats, readRaftMessage } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { Rounds } from '../read/lease.ts';
import { plainMessage } from '../replication/heartbeats.ts';
import { hostTuning } from '../tuning.ts';
import { Outbox } from './outbox.ts';

const GROUP = { gid: 1, incarnation: 1 };

function setUp() {
  const frames: { to: string; kind: number; body: Uint8Array; urgency: string; at: number }[] = [];
  const rounds = new Rounds();
  const clock = { now: 0, readings: 0 };
  const links = {
    send: (to: string, _lane: number, kind: number, body: Uint8Array, urgency: string) => {
      frames.push({ to, kind, body: body.slice(), urgency, at: clock.now });
      return true;
    },
  } as unknown as PeerLinks;
  const outbox = new Outbox(links, rounds, hostTuning.frameBytes, () => {
    clock.readings++;
    return clock.now++;
  });
  return { outbox, frames, rounds, clock };
}

const heartbeat = (gid: number) => ({
  group: { gid, incarnation: 1 },
  from: 1,
  to: 2,
  term: 3,
  commit: 4,
  leaderCommit: 5,
  answered: 0,
  quiesceAt: 0,
  context: EMPTY_BYTES,
});

function messagesIn(body: Uint8Array): Message[] {
  const from = new Reader(body);
  const found: Message[] = [];
  while (from.remaining > 0) found.push(readRaftMessage(from).message);
  return found;
}

test('a flush sends one frame of each kind to each store, and none when the outbox is empty', () => {
  const { outbox, frames } = setUp();
  outbox.flush();
  for (const to of ['s2', 's3']) {
    outbox.addHeartbeat(to, heartbeat(1));
    outbox.addHeartbeat(to, heartbeat(2));
    outbox.addAck(to, {
      group: GROUP,
      from: 1,
      to: 2,
      term: 3,
      round: 9,
      quiescedAt: 0,
      context: EMPTY_BYTES,
    });
    outbox.add(to, GROUP, plainMessage(MessageKind.app, 1, 2, 3));
    outbox.add(to, GROUP, plainMessage(MessageKind.appResp, 1, 2, 3));
    outbox.add(to, GROUP, plainMessage(MessageKind.voteResp, 1, 2, 3));
  }
  outbox.flush();
  expect(frames.map(({ to, kind, urgency }) => `${to} ${kind} ${urgency}`)).toEqual(
    ['s2', 's3'].flatMap((to) => [
      `${to} ${FrameKind.beat} urgent`,
      `${to} ${FrameKind.beatAck} urgent`,
      `${to} ${FrameKind.raft} urgent`,
      `${to} ${FrameKind.raft} normal`,
    ]),
  );
  outbox.flush();
  expect(frames).toHaveLength(8);
});

test('all stores share one round, whose timestamp precedes its frames', () => {
  const { outbox, frames, rounds, clock } = setUp();
  for (const to of ['s2', 's3', 's4']) outbox.addHeartbeat(to, heartbeat(1));
  outbox.flush();
  expect(clock.readings).toBe(1);
  const numbers = new Set(frames.map(({ body }) => readHeartbeats(body).round));
  expect(numbers.size).toBe(1);
  const stamp = rounds.timestampOf([...numbers][0] as number) as number;
  for (const frame of frames) expect(stamp).toBeLessThan(frame.at);
  // A flush without heartbeats opens no round: the history is bounded and must cover slow responses.
  outbox.add('s2', GROUP, plainMessage(MessageKind.app, 1, 2, 3));
  outbox.flush();
  expect(clock.readings).toBe(1);
});

test('heartbeats and responses above the frame limit are split into frames of the same round', () => {
  const { outbox, frames } = setUp();
  const count = limits.groupsMax + 10;
  for (let gid = 1; gid <= count; gid++) {
    outbox.addHeartbeat('s2', heartbeat(gid));
    outbox.addAck('s2', {
      group: GROUP,
      from: 1,
      to: 2,
      term: 3,
      round: 9,
      quiescedAt: 0,
      context: EMPTY_BYTES,
    });
  }
  outbox.flush();
  const beats = frames.filter(({ kind }) => kind === FrameKind.beat).map(({ body }) => readHeartbeats(body));
  expect(beats.flatMap((each) => each.beats.map(({ group }) => group.gid))).toHaveLength(count);
  expect(new Set(beats.map(({ round }) => round)).size).toBe(1);
  const acks = frames
    .filter(({ kind }) => kind === FrameKind.beatAck)
    .flatMap(({ body }) => readHeartbeatAcks(body));
  expect(acks).toHaveLength(count);
});

test('no frame exceeds the size limit, and message order is preserved across frames', () => {
  const { outbox, frames } = setUp();
  const data = new Uint8Array(limits.batchBytes);
  for (let index = 1; index <= 5; index++) {
    const entries = [{ index, term: 1, kind: EntryKind.normal, data }];
    outbox.add('s2', GROUP, { ...plainMessage(MessageKind.app, 1, 2, 3), entries });
  }
  outbox.flush();
  expect(frames.length).toBeGreaterThan(1);
  for (const { body } of frames) expect(body.length).toBeLessThanOrEqual(limits.peerFrameBytes);
  expect(frames.flatMap(({ body }) => messagesIn(body).map(({ entries }) => entries[0]?.index))).toEqual([
    1, 2, 3, 4, 5,
  ]);
});

test('a large batch is split into small frames that a heartbeat can overtake', () => {
  const { outbox, frames } = setUp();
  const entries = [{ index: 1, term: 1, kind: EntryKind.normal, data: new Uint8Array(100_000) }];
  for (let count = 0; count < 5; count++)
    outbox.add('s2', GROUP, { ...plainMessage(MessageKind.app, 1, 2, 3), entries });
  outbox.flush();
  expect(frames.map(({ body }) => messagesIn(body).length)).toEqual([2, 2, 1]);
});

test('messages queued for a disconnected store are dropped', () => {
  const { outbox, frames } = setUp();
  outbox.addHeartbeat('s2', heartbeat(1));
  outbox.drop('s2');
  outbox.flush();
  expect(frames).toEqual([]);
});
