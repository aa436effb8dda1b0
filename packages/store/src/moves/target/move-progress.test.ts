import type { LogSink } from '@flotilla/ports';
import { beforeEach, describe, expect, test } from 'vitest';
import type { MoveOrder } from '../move-order.ts';
import { MoveStats } from '../stats.ts';
import { MoveLog } from './move-log.ts';
import { EndedMoves, progressOf, stateOf } from './move-progress.ts';

const order: MoveOrder = {
  moveId: 17,
  shard: 4,
  source: 1,
  target: 2,
  epoch: 3,
  isPaused: false,
  isCancelling: false,
};

let lines: string[];
let stats: MoveStats;
let log: MoveLog;

beforeEach(() => {
  lines = [];
  stats = new MoveStats();
  const sink: LogSink = { log: (level, event) => void lines.push(`${level} ${event}`) };
  log = new MoveLog(order, sink, stats, 1_000);
});

describe('move progress', () => {
  test('excludes queueing time from the rate', () => {
    log.begun(false, 600_000);
    log.chunkApplied(50_000, 600_050);
    expect(log.rate(600_050)).toBe(1_000_000);
  });

  test('shows paused or cancelling only before the cutover', () => {
    expect(stateOf(order, 'copying')).toBe('copying');
    expect(stateOf({ ...order, isPaused: true }, 'catching-up')).toBe('paused');
    expect(stateOf({ ...order, isPaused: true, isCancelling: true }, 'waiting')).toBe('cancelling');
    for (const stage of ['cutting-over', 'serving'] as const) {
      expect(stateOf({ ...order, isPaused: true, isCancelling: true }, stage)).toBe(stage);
    }
  });

  test('reports bytes copied, rate and remaining time', () => {
    log.totalBytes = 10_000;
    for (let second = 1; second <= 4; second++) log.chunkApplied(1_000, 1_000 + second * 1_000);
    expect(progressOf(order, 'copying', log, 4_000, 5_000)).toMatchObject({
      bytes: 4_000,
      totalBytes: 10_000,
      bytesPerSecond: 1_000,
      etaMs: 6_000,
      ageMs: 4_000,
    });
    expect(stats.bytes).toBe(4_000);
    const waiting = progressOf(order, 'waiting', log, 0, 5_000);
    expect(waiting).toMatchObject({ bytesPerSecond: 0, etaMs: undefined });
  });

  test('decays the rate while no chunks arrive', () => {
    log.chunkApplied(10_000, 2_000);
    expect(log.rate(2_500)).toBe(10_000);
    expect(log.rate(100_000)).toBeLessThan(110);
  });

  test('reports the pause only if this driver measured it', () => {
    log.active(4_000.4, 4_003);
    expect(log.pauseMs).toBe(3);
    expect(stats.pauseMs).toMatchObject({ count: 1, sum: 3 });
    log.pauseMs = undefined;
    log.active(undefined, 9_000);
    expect(log.pauseMs).toBeUndefined();
    expect(stats.pauseMs.count).toBe(1);
  });

  test('counts outcomes and restarts', () => {
    log.restarted('trimmed', 40);
    log.ended('done', 5_000);
    log.ended('cancelled', 5_000);
    expect(lines).toEqual(['warn move-restarted', 'info move-done', 'info move-cancelled']);
    expect(stats).toMatchObject({ restarts: 1, ended: { done: 1, cancelled: 1 } });
  });
});

test('the last 200 moves that ended are remembered', () => {
  const ended = new EndedMoves();
  for (let shard = 0; shard < 201; shard++) ended.add({ ...order, shard }, 'done', log, 0, 5_000);
  expect(ended.all().map(({ shard }) => shard)).toEqual(Array.from({ length: 200 }, (_, at) => at + 1));
});
