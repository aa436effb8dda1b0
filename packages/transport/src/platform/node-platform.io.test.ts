import { clockContract, randomContract, type TimeHarness, timersContract } from '@flotilla/ports/contract';
import { expect, test } from 'vitest';
import { until } from '../../contract/real-lab.ts';
import { NodeClock, NodeRandom, NodeTimers, nodeJitter } from './node-platform.ts';

const makeLab = (): TimeHarness => ({ clock: new NodeClock(), timers: new NodeTimers(), until });

clockContract('NodeClock', makeLab);
timersContract('NodeTimers', makeLab);
randomContract('NodeRandom', () => new NodeRandom());
randomContract('seeded jitter', nodeJitter);

test('no callback runs after the timers are stopped', async () => {
  const timers = new NodeTimers();
  let calls = 0;
  timers.set(0, () => calls++);
  timers.soon(() => calls++);
  timers.stop();
  timers.set(0, () => calls++);
  timers.soon(() => calls++);
  let later = false;
  new NodeTimers().set(10, () => {
    later = true;
  });
  await until(() => later);
  expect(calls).toBe(0);
});
