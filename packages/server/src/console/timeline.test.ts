import type { ClusterOverview, MoveProgress, MoveState } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { Recent } from './recent.ts';
import { Timeline } from './timeline.ts';

type Group = ClusterOverview['status']['groups'][number];

function overviewOf(change: {
  readonly health?: 'healthy' | 'degraded';
  readonly leader?: string;
  readonly term?: number;
  readonly moves?: readonly MoveProgress[];
  readonly operations?: readonly number[];
}): ClusterOverview {
  const { health = 'healthy', leader = 's1', term = 2, moves = [], operations = [1, 2] } = change;
  const group = { gid: 1, leader, term } as Group;
  const status = {
    health,
    headline: `${health}.`,
    stores: [],
    groups: [group],
  } as unknown as ClusterOverview['status'];
  return { status, owners: [], operations, bytes: [], keys: [], pinned: [], counters: [], moves };
}

function move(state: MoveState, pauseMs?: number): MoveProgress {
  return { moveId: 9, shard: 4, source: 1, target: 3, state, pauseMs } as MoveProgress;
}

test('each change between overviews is recorded once, and the initial state is not', () => {
  const timeline = new Timeline();
  timeline.record(1, overviewOf({ health: 'degraded', moves: [move('done', 12)] }));
  expect(timeline.events.since(0)).toEqual([]);
  timeline.record(2, overviewOf({}));
  timeline.record(3, overviewOf({ leader: '' }));
  timeline.record(4, overviewOf({ leader: 's2', term: 3, moves: [move('copying')] }));
  timeline.record(5, overviewOf({ leader: 's2', term: 3, moves: [move('done', 12.4)] }));
  timeline.record(6, overviewOf({ leader: 's2', term: 3, moves: [move('done', 12.4)] }));
  expect(timeline.events.since(0)).toEqual([
    { atMs: 2, kind: 'health', what: 'healthy' },
    { atMs: 4, kind: 'election', what: 's2 leads group 1 in term 3' },
    { atMs: 5, kind: 'move', what: 'shard 4 moved from group 1 to group 3; writes paused 12 ms' },
  ]);
});

test('configs are recorded once with their own timestamp, except move completions', () => {
  const timeline = new Timeline();
  const config = (number: number, cause: string) => ({ number, cause, author: 'a', atMs: number * 10 });
  timeline.recordConfigs([config(1, 'join 1'), config(2, 'done move 1 of shard 4')]);
  timeline.recordConfigs([config(2, 'done move 1 of shard 4'), config(3, 'leave 1')]);
  expect(timeline.configNumber).toBe(3);
  expect(timeline.events.since(0)).toEqual([
    { atMs: 10, kind: 'config', what: 'config 1: join 1' },
    { atMs: 30, kind: 'config', what: 'config 3: leave 1' },
  ]);
});

test('load is sampled every five seconds, and bands preserve the total', () => {
  const timeline = new Timeline();
  const operations = Array.from({ length: 1_000 }, (_, shard) => shard);
  for (let atMs = 100_000; atMs <= 110_000; atMs += 1_000) timeline.record(atMs, overviewOf({ operations }));
  const loads = timeline.loads.since(0);
  expect(loads.map(({ atMs }) => atMs)).toEqual([100_000, 105_000, 110_000]);
  expect(loads[0]?.bands).toHaveLength(256);
  expect(loads[0]?.bands.reduce((sum, load) => sum + load, 0)).toBe(499_500);
});

test('a reader gets the retained items after its cursor', () => {
  const recent = new Recent<number>(3);
  for (let item = 1; item <= 3; item++) recent.push(item);
  expect([recent.since(0), recent.since(2), recent.since(3)]).toEqual([[1, 2, 3], [3], []]);
  recent.push(4);
  expect([recent.since(0), recent.since(1), recent.since(3), recent.last]).toEqual([
    [2, 3, 4],
    [2, 3, 4],
    [4],
    4,
  ]);
});

test('the end of a join is recorded once', () => {
  const timeline = new Timeline();
  const overview = { ...overviewOf({}), owners: [1, 3, 3] };
  for (const [atMs, joining] of [[3], [3], [], []].entries())
    timeline.recordJoins(atMs, overview, { joining });
  expect(timeline.events.since(0)).toEqual([
    { atMs: 2, kind: 'config', what: 'the join of group 3 has ended: it has 2 shards' },
  ]);
});
