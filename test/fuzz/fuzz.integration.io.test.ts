import { describe, expect, test } from 'vitest';
import { fuzz, keptCases } from './fuzz.ts';
import { readerTargets } from './targets/readers.ts';
import { storeTargets } from './targets/stores.ts';
import { textTargets } from './targets/texts.ts';

// FLOTILLA_FUZZ_SECONDS: for each target. `npm run test:long` gives a minute and another seed each time.
const ms = 1000 * Number(process.env.FLOTILLA_FUZZ_SECONDS ?? 1);
const seed = Number(process.env.FLOTILLA_SEED ?? 1);

describe.each([...readerTargets, ...textTargets, ...storeTargets])(
  'bytes of strangers, read as $name,',
  (target) => {
    test.each(keptCases(target))('do no harm any more: %s', (_name, input) => {
      target.run(input.slice());
    });

    test(`do no harm (FLOTILLA_SEED=${seed})`, { timeout: 30_000 + 3 * ms }, () => {
      const { rounds, ways } = fuzz(target, { seed, ms });
      // Some of it was understood, and some refused.
      expect(ways).toBeGreaterThan(1);
      if (ms > 1000) console.log(`${target.name}: ${rounds} inputs, ${ways} ways`);
    });
  },
);
