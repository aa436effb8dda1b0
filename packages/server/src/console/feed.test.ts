import { VirtualTime } from '@flotilla/base';
import type { Socket } from '@flotilla/ports';
import type { ClusterOverview, ClusterView, TrafficHistory } from '@flotilla/wire';
import { beforeEach, expect, test } from 'vitest';
import { ConsoleFeed, type FeedOptions } from './feed.ts';

let time: VirtualTime;
let feed: ConsoleFeed;
let polls: number;
let options: FeedOptions;

beforeEach(() => {
  time = new VirtualTime();
  polls = 0;
  const status = {
    configNumber: 1,
    health: 'healthy',
    stores: [],
    groups: [],
  } as unknown as ClusterOverview['status'];
  options = {
    storeId: 's1',
    clock: time,
    timers: time,
    overview: (done) => {
      polls++;
      done({
        status,
        owners: [1],
        operations: [5],
        bytes: [9],
        keys: [1],
        pinned: [],
        counters: [],
        moves: [],
      });
    },
    changes: () => ({ joining: [], leaving: [], replicas: [], draining: [] }),
    configs: (from, done) => done([{ number: 1, cause: `from ${from}`, author: 'a', atMs: 7 }]),
    traffic: (done) => done(new Map()),
    electionsSince: (ms) =>
      ms > 0 ? [] : [{ atMs: 5, kind: 'election', what: 's1 leads group 1 in term 2' }],
  };
  feed = new ConsoleFeed(options);
});

/** Connects a fake browser that records its views. */
function open() {
  const views: ClusterView[] = [];
  const socket = {
    bufferedBytes: 0,
    send: (bytes: Uint8Array) => void views.push(JSON.parse(new TextDecoder().decode(bytes))),
  };
  const handler = feed.accept(socket as unknown as Socket, () => true);
  handler?.onOpen();
  return { views, socket, handler };
}

test('browsers share one poll per second, which stops when none is connected', () => {
  time.advance(5_000);
  expect(polls).toBe(0);
  const pages = [open(), open()];
  time.advance(3_500);
  expect(polls).toBe(4);
  expect(pages.map(({ views }) => views.length)).toEqual([4, 3]);
  for (const { handler } of pages) handler?.onClose('gone');
  time.advance(10_000);
  expect(polls).toBe(4);
  expect(open().views).toHaveLength(1);
});

test('a browser receives the history once, and a slow one catches up with the next view', () => {
  const first = open();
  expect(first.views[0]?.events.map(({ what }) => what)).toEqual([
    's1 leads group 1 in term 2',
    'config 1: from 1',
  ]);
  first.socket.bufferedBytes = 2 ** 20 + 1;
  time.advance(7_500);
  expect(first.views).toHaveLength(1);
  first.socket.bufferedBytes = 2 ** 20;
  time.advance(1_000);
  expect(first.views[1]).toMatchObject({ storeId: 's1', operations: [5], events: [] });
  expect(first.views[1]?.loads).toHaveLength(1);
});

test('a move that finished while no browser was connected is not dated to the next connection', () => {
  let moves: ClusterOverview['moves'] = [];
  feed = new ConsoleFeed({
    ...options,
    overview: (done) => options.overview((rest) => done({ ...rest, moves })),
  });
  open().handler?.onClose('gone');
  moves = [{ moveId: 2, shard: 0, source: 1, target: 2, state: 'done' } as (typeof moves)[number]];
  time.advance(60_000);
  expect(open().views[0]?.events.map(({ kind }) => kind)).toEqual(['election', 'config']);
});

/** An hour with seven reads per second. */
function recordedHour(): ReadonlyMap<string, TrafficHistory> {
  const zero = { writes: 0, notLeader: 0, overloaded: 0, expired: 0, cpuMs: 0, memoryBytes: 0 };
  const samples = Array.from({ length: 361 }, (_, at) => ({
    counters: { ...zero, atMs: at * 10_000, reads: at * 70 },
    readMs: 0,
    writeMs: 0,
    bandCount: 1,
    loads: new Uint8Array(),
  }));
  return new Map([['s1', { nowMs: 3_600_000, samples }]]);
}

test('the first view has the traffic that the stores recorded, and a later browser adds only what is missing', () => {
  feed = new ConsoleFeed({ ...options, traffic: (done) => done(recordedHour()) });
  time.advance(7_200_000);
  const first = open();
  expect(first.views[0]?.loads.map(({ traffic }) => traffic?.reads)).toEqual(Array(360).fill(7));
  first.handler?.onClose('gone');
  time.advance(60_000);
  expect(open().views[0]?.loads).toHaveLength(366);
});

test('histories that are slow to combine do not block the store', () => {
  let spentMs = 0;
  const clock = { wallMs: () => time.wallMs(), monoMs: () => ++spentMs };
  feed = new ConsoleFeed({ ...options, clock, traffic: (done) => done(recordedHour()) });
  time.advance(7_200_000);
  const { views } = open();
  expect([views.length, spentMs < 10]).toEqual([0, true]);
  time.advance(1);
  expect(views[0]?.loads).toHaveLength(360);
});

test('views do not wait for an unavailable controller', () => {
  let requests = 0;
  feed = new ConsoleFeed({ ...options, configs: () => void requests++ });
  const { views } = open();
  time.advance(3_500);
  expect([views.length, requests]).toEqual([4, 1]);
});

test('at most 32 browsers are accepted', () => {
  const pages = Array.from({ length: 33 }, open);
  expect(pages.map(({ handler }) => handler !== undefined)).toEqual([...Array(32).fill(true), false]);
});
