import { VirtualTime } from '@flotilla/base';
import { expect, test } from 'vitest';
import { RESTING_TICK_MS, TickTimer } from './tick-timer.ts';

/** Returns a timer that has just ticked at 50 ms, and the times of its later ticks. */
function started(isResting: boolean) {
  const time = new VirtualTime();
  const start = time.monoMs();
  const now = () => time.monoMs() - start;
  const state = { isResting, onTick: () => {} };
  const ticks: number[] = [];
  const timer = new TickTimer({
    timers: time,
    now,
    intervalMs: 50,
    mayRest: () => state.isResting,
    tick: () => {
      ticks.push(now());
      state.onTick();
    },
  });
  timer.start();
  time.advance(50);
  ticks.length = 0;
  return { time, timer, ticks, state };
}

test('ticks slow down only while the host may rest', () => {
  const { time, ticks, state } = started(false);
  time.advance(100);
  state.isResting = true;
  time.advance(1_100);
  expect(ticks).toEqual([100, 150, 200, 200 + RESTING_TICK_MS, 200 + 2 * RESTING_TICK_MS]);
});

test.each([
  [0, 200],
  [-30, 200],
  [100, 300],
  [10_000, 50 + RESTING_TICK_MS],
  [Number.POSITIVE_INFINITY, 50 + RESTING_TICK_MS],
])('a resting timer that is asked at 170 ms for a tick after %d ms ticks at %d ms', (delayMs, tickAt) => {
  const { time, timer, ticks } = started(true);
  time.advance(120);
  timer.tickAfter(delayMs);
  time.advance(400);
  expect(ticks).toEqual([tickAt]);
});

test('a later request does not postpone an earlier one, and a tick can ask for the next', () => {
  const { time, timer, ticks, state } = started(true);
  state.onTick = () => timer.tickAfter(0);
  timer.tickAfter(60);
  timer.tickAfter(300);
  time.advance(200);
  expect(ticks).toEqual([150, 200, 250]);
});

test('a stopped timer stays stopped', () => {
  const { time, timer, ticks } = started(true);
  timer.stop();
  timer.tickAfter(0);
  time.advance(2_000);
  expect(ticks).toEqual([]);
});
