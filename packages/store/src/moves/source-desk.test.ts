import { VirtualTime } from '@flotilla/base';
import type { Host, Replica } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';
import type { PeerLinks } from '@flotilla/ports';
import { AskKind, type MoveQuestion, type MoveReply, Verdict } from '@flotilla/wire';
import { beforeEach, expect, test } from 'vitest';
import { SourceDesk } from './source-desk.ts';
import { Throttle } from './throttle.ts';

const group = { gid: 7, incarnation: 3 };
/** The move whose export is open. */
const openMove = 17;

let time: VirtualTime;
let read: MoveQuestion[];
let replica: { group: typeof group; machine: DataGroup; broken: string | undefined; isLeader: boolean };
let desk: SourceDesk;
let throttle: Throttle;

beforeEach(() => {
  time = new VirtualTime();
  read = [];
  throttle = new Throttle(() => time.monoMs());
  const machine = Object.create(DataGroup.prototype) as DataGroup;
  machine.answer = (question) => {
    read.push(question);
    if (question.kind === AskKind.throttle) {
      return { verdict: question.moveId === openMove ? Verdict.noted : Verdict.notSource };
    }
    return { verdict: Verdict.behind, revision: read.length };
  };
  replica = { group, machine, broken: undefined, isLeader: false };
  const host = {
    replica: (gid: number) => (gid === group.gid ? (replica as unknown as Replica) : undefined),
    attempt: (_replica: Replica, work: () => void) => work(),
  } as unknown as Host;
  desk = new SourceDesk({ host, links: {} as PeerLinks, timers: time, throttle });
});

function page(shard: number, pos = 0): MoveQuestion {
  return { kind: AskKind.page, moveId: 17, shard, cursor: new Uint8Array(0), minView: pos, bytesMax: 1_000 };
}

function take(question: MoveQuestion, of = group): MoveReply[] {
  const replies: MoveReply[] = [];
  desk.take(of, question, (reply) => replies.push(reply));
  return replies;
}

test('serves requests in order, one per turn, even on a follower', () => {
  const replies = [1, 2, 3].map((shard) => take(page(shard)));
  expect(read.length).toBe(0);
  for (let turn = 1; turn <= 3; turn++) {
    time.runNext();
    expect(read.length).toBe(turn);
  }
  expect(replies).toEqual([1, 2, 3].map((revision) => [{ verdict: Verdict.behind, revision }]));
});

test('serves the newest request of a copy and rejects the older one as busy', () => {
  const older = take(page(1, 5));
  const newer = take(page(1, 9));
  time.advance(1);
  expect(older).toMatchObject([{ verdict: Verdict.busy }]);
  expect(newer).toMatchObject([{ verdict: Verdict.behind }]);
  expect(read).toEqual([page(1, 9)]);
});

test('bounds the queue and accepts requests again once it drains', () => {
  const replies = Array.from({ length: 17 }, (_, shard) => take(page(shard)));
  expect(replies[16]).toMatchObject([{ verdict: Verdict.busy }]);
  time.advance(1);
  expect(read.length).toBe(16);
  const again = take(page(16));
  time.advance(1);
  expect(again).toMatchObject([{ verdict: Verdict.behind }]);
});

test('reports no replica for a missing, recreated or stopped group', () => {
  const none = { verdict: Verdict.noReplica };
  const other = take(page(1), { gid: 8, incarnation: 3 });
  const newer = take(page(2), { gid: 7, incarnation: 4 });
  time.advance(1);
  replica.broken = 'damaged';
  const broken = take(page(3));
  time.advance(1);
  expect([other, newer, broken]).toEqual([[none], [none], [none]]);
});

test('only the leader accepts a throttle request', () => {
  const slow: MoveQuestion = { kind: AskKind.throttle, moveId: 17, shard: 4, bytesPerSecond: 1 };
  expect(take(slow)).toEqual([{ verdict: Verdict.notSource }]);
  expect(throttle.admitsFor(7)).toBeUndefined();
  replica.isLeader = true;
  expect(take(slow)).toEqual([{ verdict: Verdict.noted }]);
  expect(throttle.admitsFor(7)?.(4, 1_000)).toBe(true);
  expect(throttle.admitsFor(7)?.(4, 1_000)).toBe(false);
});

test('ignores a throttle request for a move that has ended', () => {
  const slow: MoveQuestion = { kind: AskKind.throttle, moveId: openMove - 1, shard: 4, bytesPerSecond: 1 };
  replica.isLeader = true;
  expect(take(slow)).toEqual([{ verdict: Verdict.notSource }]);
  expect(throttle.admitsFor(7)).toBeUndefined();
});
