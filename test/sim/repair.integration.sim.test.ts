import { report, simulate } from '@flotilla/testkit';
import { expect, test } from 'vitest';

const FIRST = Number(process.env.FLOTILLA_SEED ?? 1);

test('groups grow, shrink and repair themselves under faults', { timeout: 300_000 }, () => {
  const counts = [0, 1, 2].map((at) => {
    const options = { seed: FIRST + at, seconds: 6, stores: 5, clients: 2, thinkMs: 100, repairPercent: 100 };
    const result = simulate(options);
    if (result.failure !== undefined) throw new Error(report(options, result));
    return result.repair;
  });
  for (const name of ['added', 'removed', 'repairs'] as const)
    expect(
      counts.some((each) => (each?.[name] ?? 0) > 0),
      name,
    ).toBe(true);
});
