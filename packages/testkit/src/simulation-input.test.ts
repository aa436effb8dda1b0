import { expect, test } from 'vitest';
import { simulate } from './simulation.ts';
import type { SimulationOptions } from './simulation-input.ts';

test('invalid options are rejected before the simulation starts', () => {
  const wrong = (options: Record<string, unknown>) => () =>
    simulate({ seed: 1, seconds: 1, ...options } as SimulationOptions);
  expect(wrong({ seconds: Number.NaN })).toThrow(
    'seconds: a whole number from 1 to 3600 is required, got null',
  );
  expect(wrong({ fault: [] })).toThrow('did you mean "faults"?');
  expect(wrong({ seed: -1 })).toThrow('seed: a whole number from 0 to 4294967295 is required, got -1');
  expect(wrong({ stores: 0 })).toThrow('stores: a whole number from 1 to 9 is required, got 0');
  expect(wrong({ movesMs: 0 })).toThrow('movesMs: a number from 1 is required, got 0');
  expect(wrong({ faults: ['crash', 'flood'] })).toThrow('faults[1]: there is no kind "flood": use crash,');
});
