// @module-tag release
import { report, simulate } from '@flotilla/testkit';
import { expect, test } from 'vitest';

test.each([
  ['plain', 'range'],
  ['coordination', 'hash'],
] as const)(
  'the %s workload passes with tiering under faults and moves, in the %s layout',
  (workload, layout) => {
    const options = {
      seed: 1,
      workload,
      layout,
      faults: ['crash', 'reset'] as const,
      seconds: 3,
      stores: 3,
      groups: 2,
      movesMs: 700,
      clients: 2,
      thinkMs: 60,
      burst: 1,
      tieringPercent: 100,
    };
    const result = simulate(options);
    if (result.failure !== undefined) throw new Error(report(options, result));
    // The counts end with the faults. The final checks require the deletion of all unreferenced objects.
    const { offloaded = 0, recalled = 0 } = result.tiering ?? {};
    expect(Math.min(offloaded, recalled)).toBeGreaterThan(0);
  },
);
