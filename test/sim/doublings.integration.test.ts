// @module-tag release
import { report, simulate } from '@flotilla/testkit';
import { expect, test } from 'vitest';

test.each(['plain', 'coordination'] as const)(
  'the %s workload passes across doublings under faults',
  (workload) => {
    const faults = ['crash', 'power-cut', 'reset'] as const;
    const options = {
      seed: 1,
      thinkMs: 100,
      workload,
      faults,
      seconds: 6,
      movesMs: 700,
      clients: 3,
      burst: 1,
      doublingsPercent: 100,
    };
    const result = simulate(options);
    if (result.failure !== undefined) throw new Error(report(options, result));
    expect(result.doublings).toBeGreaterThan(0);
  },
);
