import { expect, test } from 'vitest';
import { shapeOf } from './cluster-shape.ts';
import { replayCommand } from './report.ts';
import { simOptions } from './sim-options.ts';

const seeds = Array.from({ length: 40 }, (_, index) => index + 1);

test('default seeds cover memtables at the production interval, and direct commits', () => {
  const intervals = seeds.map((seed) => shapeOf({ seed, seconds: 1 }).checkpointMs);
  expect(intervals).toContain(4_000);
  expect(intervals).toContain(undefined);
});

test.each([
  ['off', undefined],
  ['0', 0],
  ['300', 300],
])('--tables %s overrides the seed and appears in the replay command', (flag, checkpointMs) => {
  for (const seed of seeds) {
    const options = { seed, seconds: 1, ...simOptions(['--tables', flag])?.run };
    expect(shapeOf(options)).toEqual({ ...shapeOf({ ...options, checkpointMs: 1 }), checkpointMs });
    expect(replayCommand(options)).toContain(`--tables ${flag}`);
  }
});
