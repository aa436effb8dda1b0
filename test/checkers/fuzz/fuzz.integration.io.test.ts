import { describe, expect, test } from 'vitest';
import { firstSeed as seed, sizeOf } from '../../support/seeds.ts';
import { fuzz, regressionCases } from './fuzz.ts';
import { readerTargets } from './targets/readers.ts';
import { respTargets } from './targets/resp.ts';
import { storeTargets } from './targets/stores.ts';
import { textTargets } from './targets/texts.ts';

const ms = sizeOf('fuzz');

describe.each([...readerTargets, ...textTargets, ...respTargets, ...storeTargets])(
  'fuzz target $name',
  (target) => {
    test.each(regressionCases(target))('passes the regression case %s', (_name, input) => {
      target.run(input.slice());
    });

    test(`handles mutated inputs (FLOTILLA_SEED=${seed})`, { timeout: 30_000 + 3 * ms }, () => {
      const { rounds, outcomes } = fuzz(target, { seed, ms });
      // The inputs must reach more than one code path.
      expect(outcomes).toBeGreaterThan(1);
      if (ms > 1000) console.log(`${target.name}: ${rounds} inputs, ${outcomes} outcomes`);
    });
  },
);
