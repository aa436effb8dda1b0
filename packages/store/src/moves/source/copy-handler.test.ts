import { VirtualTime } from '@flotilla/base';
import type { Host, Replica } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';
import { type CopyRequestBody, CopyRequestKind, type MoveReply, MoveReplyStatus } from '@flotilla/wire';
import { beforeEach, expect, test } from 'vitest';
import { WriteThrottle } from '../throttle/write-throttle.ts';
import { CopyHandler } from './copy-handler.ts';

const group = { gid: 7, incarnation: 3 };
/** The move whose export is open. */
const openMove = 17;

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
  machine.answer = (request) => {
    read.push(request);
    if (request.kind === CopyRequestKind.throttle) {
      return { verdict: request.moveId === openMove ? MoveReplyStatus.noted : MoveReplyStatus.notSource };
    }
    return { verdict: MoveReplyStatus.behind, revision: read.length };
  };
  replica = { group, machine, broken: undefined, isLeader: false };
  const host = {
    replica: (gid: number) => (gid === group.gid ? (replica as unknown as Replica) : undefined),
    attempt: (_replica: Replica, work: () => void) => work(),
  } as unknown as Host;
  handler = new CopyHandler({ host, timers: time, throttle });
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

function take(request: CopyRequestBody, of = group): MoveReply[] {
  const replies: MoveReply[] = [];
  handler.handle(of, request, (reply) => replies.push(reply));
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

test('bounds the queue and accepts requests again once it drains', () => {
  const replies = Array.from({ length: 17 }, (_, shard) => take(page(shard)));
  expect(replies[16]).toMatchObject([{ verdict: MoveReplyStatus.busy }]);
  time.advance(1);
  expect(read.length).toBe(16);
  const again = take(page(16));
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
