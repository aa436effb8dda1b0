import type { MoveProgress, MoveState } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { MoveStallDetector } from './stall-detector.ts';

function move(state: MoveState, more: Partial<MoveProgress> = {}): MoveProgress {
  return {
    moveId: 7,
    shard: 1,
    source: 1,
    target: 2,
    state,
    bytes: 100,
    totalBytes: 500,
    bytesPerSecond: 0,
    etaMs: undefined,
    pauseMs: undefined,
    ageMs: 0,
    problem: 'why',
    ...more,
  };
}

/** Feeds the detector one sample per second and returns the moves that are stalled at the end. */
function after(seconds: number, course: (second: number) => readonly MoveProgress[]) {
  let second = 0;
  const watch = new MoveStallDetector(
    () => course(second),
    () => second * 1_000,
  );
  for (; second < seconds; second++) watch.tick();
  return watch.stuck();
}

describe('stall detection', () => {
  test('reports a move after one minute without progress', () => {
    expect(after(59, () => [move('copying')])).toEqual([]);
    expect(after(60, () => [move('copying')])).toEqual([
      {
        moveId: 7,
        shard: 1,
        source: 1,
        target: 2,
        isPastFreeze: false,
        stillMs: 60_000,
        problem: 'why',
      },
    ]);
    expect(after(61, () => [move('cutting-over')])).toMatchObject([{ isPastFreeze: true }]);
    expect(after(70, (second) => [move(second < 20 ? 'copying' : 'catching-up')])).toEqual([]);
    expect(after(300, (second) => [move('copying', { bytes: Math.floor(second / 40) })])).toEqual([]);
  });

  test('reports a move that is repeatedly queued and readmitted', () => {
    const course = (second: number) => [move(second % 20 < 10 ? 'copying' : 'waiting')];
    expect(after(65, course)).toHaveLength(1);
    expect(after(75, course)).toHaveLength(1);
  });

  test('ignores moves that are paused, ended or queued behind running ones', () => {
    for (const state of ['paused', 'done', 'cancelled'] as const) {
      expect(after(200, () => [move(state)])).toEqual([]);
    }
    const waits = move('waiting', { moveId: 9 });
    const runs = (second: number) => move('copying', { bytes: second });
    expect(after(200, (second) => [waits, runs(second)])).toEqual([]);
    expect(after(200, () => [waits])).toHaveLength(1);
  });

  test('does not count the wait before the first admission or a cancellation', () => {
    for (const state of ['copying', 'cancelling'] as const) {
      const course = (second: number) => [
        move(second < 602 ? 'waiting' : state, { moveId: 9, bytes: 0 }),
        move('copying', { bytes: second }),
      ];
      expect(after(603, course)).toEqual([]);
      expect(after(670, course)).toHaveLength(1);
    }
  });

  test('reports at most 50 moves', () => {
    const many = Array.from({ length: 60 }, (_, shard) => move('copying', { shard }));
    expect(after(100, () => many)).toHaveLength(50);
  });
});
