import { VirtualTime, Xxh64 } from '@flotilla/base';
import { BackgroundScheduler, type Host, type Replica } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';
import {
  type CopyRequestBody,
  CopyRequestKind,
  type MoveReply,
  MoveReplyStatus,
  sealPage,
} from '@flotilla/wire';
import { beforeEach, expect, test } from 'vitest';
import { WriteThrottle } from '../throttle/write-throttle.ts';
import { CopyHandler } from './copy-handler.ts';

const group = { gid: 7, incarnation: 3 };
/** The move whose export is open. */
const openMove = 17;
/** This shard has three pages. The replica is behind for all others. */
const PAGED = 99;
const hasher = new Xxh64();

let time: VirtualTime;
let read: CopyRequestBody[];
let replica: { group: typeof group; machine: DataGroup; broken: string | undefined; isLeader: boolean };
let handler: CopyHandler;
let throttle: WriteThrottle;

beforeEach(() => {
  time = new VirtualTime();
  read = [];
  throttle = new WriteThrottle(() => time.monoMs());
  const machine = Object.create(DataGroup.prototype) as DataGroup;
  machine.shard = () => undefined;
  machine.answer = (request) => {
    read.push(request);
    if (request.kind === CopyRequestKind.throttle) {
      return { verdict: request.moveId === openMove ? MoveReplyStatus.noted : MoveReplyStatus.notSource };
    }
    if (request.kind !== CopyRequestKind.page || request.shard !== PAGED)
      return { verdict: MoveReplyStatus.behind, revision: read.length };
    const next = Uint8Array.of((request.cursor[0] ?? 0) + 1);
    const sealed = sealPage(
      { ...request, view: 0, next, isLast: next[0] === 3, items: new Uint8Array(0) },
      hasher,
    );
    return { verdict: MoveReplyStatus.page, openBytes: 0, totalBytes: 0, page: sealed };
  };
  replica = { group, machine, broken: undefined, isLeader: false };
  const host = {
    replica: (gid: number) => (gid === group.gid ? (replica as unknown as Replica) : undefined),
    background: new BackgroundScheduler(time, () => time.monoMs()),
    attempt: (_replica: Replica, work: () => void) => work(),
  } as unknown as Host;
  handler = new CopyHandler({ host, timers: time, hasher, throttle });
});

function page(shard: number, pos = 0): CopyRequestBody {
  return {
    kind: CopyRequestKind.page,
    moveId: 17,
    shard,
    cursor: new Uint8Array(0),
    minView: pos,
    bytesMax: 1_000,
  };
}

function take(request: CopyRequestBody, of = group, from = 's2'): MoveReply[] {
  const replies: MoveReply[] = [];
  handler.handle(from, of, request, (reply) => replies.push(reply));
  return replies;
}

test('serves requests in order, one per turn, even on a follower', () => {
  const replies = [1, 2, 3].map((shard) => take(page(shard)));
  expect(read.length).toBe(0);
  for (let turn = 1; turn <= 3; turn++) {
    time.runNext();
    expect(read.length).toBe(turn);
  }
  expect(replies).toEqual([1, 2, 3].map((revision) => [{ verdict: MoveReplyStatus.behind, revision }]));
});

test('serves the newest request of a copy and rejects the older one as busy', () => {
  const older = take(page(1, 5));
  const newer = take(page(1, 9));
  time.advance(1);
  expect(older).toMatchObject([{ verdict: MoveReplyStatus.busy }]);
  expect(newer).toMatchObject([{ verdict: MoveReplyStatus.behind }]);
  expect(read).toEqual([page(1, 9)]);
});

test('serves further pages from where the previous one for that store ended', () => {
  const next = { ...page(PAGED), isNext: true } as CopyRequestBody;
  const replies = [take(page(PAGED)), take(next, group, 's3'), take(next), take(next), take(next)];
  time.advance(1);
  const { page: served, busy } = MoveReplyStatus;
  expect(replies.flat().map(({ verdict }) => verdict)).toEqual([served, busy, served, served, busy]);
  expect(read).toMatchObject([[], [1], [2]].map((bytes) => ({ cursor: Uint8Array.from(bytes) })));
});

test('bounds the requests of one copy', () => {
  const next = { ...page(PAGED), isNext: true } as CopyRequestBody;
  const replies = Array.from({ length: 129 }, () => take(next));
  expect(replies.slice(127)).toMatchObject([[], [{ verdict: MoveReplyStatus.busy }]]);
});

test('bounds the queue and accepts requests again once it drains', () => {
  const replies = Array.from({ length: 65 }, (_, shard) => take(page(shard)));
  expect(replies[64]).toMatchObject([{ verdict: MoveReplyStatus.busy }]);
  time.advance(1);
  expect(read.length).toBe(64);
  const again = take(page(64));
  time.advance(1);
  expect(again).toMatchObject([{ verdict: MoveReplyStatus.behind }]);
});

test('reports no replica for a missing, recreated or stopped group', () => {
  const none = { verdict: MoveReplyStatus.noReplica };
  const other = take(page(1), { gid: 8, incarnation: 3 });
  const newer = take(page(2), { gid: 7, incarnation: 4 });
  time.advance(1);
  replica.broken = 'corrupt';
  const broken = take(page(3));
  time.advance(1);
  expect([other, newer, broken]).toEqual([[none], [none], [none]]);
});

test('only the leader accepts a throttle request', () => {
  const slow: CopyRequestBody = { kind: CopyRequestKind.throttle, moveId: 17, shard: 4, bytesPerSecond: 1 };
  expect(take(slow)).toEqual([{ verdict: MoveReplyStatus.notSource }]);
  expect(throttle.admitsFor(7)).toBeUndefined();
  replica.isLeader = true;
  expect(take(slow)).toEqual([{ verdict: MoveReplyStatus.noted }]);
  expect(throttle.admitsFor(7)?.(4, 1_000)).toBe(true);
  expect(throttle.admitsFor(7)?.(4, 1_000)).toBe(false);
});

test('ignores a throttle request for a move that has ended', () => {
  const slow: CopyRequestBody = {
    kind: CopyRequestKind.throttle,
    moveId: openMove - 1,
    shard: 4,
    bytesPerSecond: 1,
  };
  replica.isLeader = true;
  expect(take(slow)).toEqual([{ verdict: MoveReplyStatus.notSource }]);
  expect(throttle.admitsFor(7)).toBeUndefined();
});
