import type { ClusterOverview, MoveProgress, MoveState } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { MoveTracker } from './move-tracker.ts';

function move(shard: number, state: MoveState, bytes = 0, moveId = 7): MoveProgress {
  return { moveId, shard, source: 1, target: 2, state, bytes, totalBytes: 0 } as MoveProgress;
}

function overviewOf(owners: readonly number[], moves: readonly MoveProgress[], size = 999): ClusterOverview {
  return { owners, moves, bytes: owners.map(() => size) } as unknown as ClusterOverview;
}

test('progress includes moves that finished earlier or are no longer reported', () => {
  const tracker = new MoveTracker();
  const unrelated = move(3, 'done', 999, 4);
  const first = overviewOf(
    [2, 1, 1, 2],
    [unrelated, move(0, 'done'), move(1, 'waiting'), move(2, 'waiting')],
  );
  expect(tracker.update(0, first)).toEqual({
    shards: 1,
    totalShards: 3,
    bytes: 999,
    totalBytes: 2_997,
    percent: 33,
    isPaused: false,
    etaMs: undefined,
  });
  const second = overviewOf([2, 2, 1, 2], [move(2, 'copying', 500)]);
  expect(tracker.update(6_000, second)).toMatchObject({ shards: 2, bytes: 2_498, percent: 83, etaMs: 2_000 });
  expect(tracker.update(7_000, overviewOf([2, 2, 2, 2], [move(2, 'done')]))).toBeUndefined();
  const next = overviewOf([2, 2, 2, 1], [move(3, 'waiting', 0, 12)]);
  expect(tracker.update(8_000, next)).toMatchObject({ shards: 0, totalShards: 1, etaMs: undefined });
});

test('empty shards have an estimate too', () => {
  const tracker = new MoveTracker();
  tracker.update(0, overviewOf([1, 1], [move(0, 'waiting'), move(1, 'waiting')], 0));
  const progress = tracker.update(4_000, overviewOf([2, 1], [move(1, 'waiting')], 0));
  expect(progress).toMatchObject({ percent: 50, etaMs: 4_000 });
});

test('a cancellation or a missing leader is not progress', () => {
  const tracker = new MoveTracker();
  tracker.update(0, overviewOf([1, 1], [move(0, 'waiting'), move(1, 'waiting')]));
  const unchanged = { shards: 0, totalShards: 1, totalBytes: 999, percent: 0, etaMs: undefined };
  const moves = [move(0, 'cancelling'), move(1, 'waiting')];
  expect(tracker.update(5_000, overviewOf([1, 1], moves))).toMatchObject(unchanged);
  expect(tracker.update(10_000, overviewOf([1, 1], moves, 0))).toMatchObject(unchanged);
});

test('paused and stalled moves have no estimate', () => {
  const tracker = new MoveTracker();
  const at = (atMs: number, state: MoveState, bytes: number) =>
    tracker.update(atMs, overviewOf([1], [move(0, state, bytes)]));
  at(0, 'copying', 0);
  expect(at(5_000, 'copying', 200)?.etaMs).toBe(20_000);
  expect(at(6_000, 'paused', 200)).toMatchObject({ isPaused: true, etaMs: undefined });
  expect(at(10_000, 'copying', 600)?.etaMs).toBe(4_000);
  expect(at(40_000, 'copying', 600)?.etaMs).toBeUndefined();
});
