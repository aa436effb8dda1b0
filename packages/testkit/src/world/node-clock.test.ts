import { VirtualTime } from '@flotilla/base';
import { expect, test } from 'vitest';
import { NodeClock, NodeTimers } from './node-clock.ts';
import { ProcessGate } from './process-gate.ts';

test.each([1, 1.005])('the shortest timer advances a clock of rate %d', (rate) => {
  const time = new VirtualTime();
  time.advance(6_000);
  const clock = new NodeClock(time, { rate });
  const before = clock.monoMs();
  new NodeTimers(clock, new ProcessGate()).set(1e-13, () => {});
  time.runNext();
  expect(clock.monoMs()).toBeGreaterThan(before);
});
