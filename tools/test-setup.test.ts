import * as fc from 'fast-check';
import { expect, test } from 'vitest';

test('property tests draw the same values in every run without naming a seed', async () => {
  expect(await fc.sample(fc.integer(), { numRuns: 20 })).toEqual(
    await fc.sample(fc.integer(), { numRuns: 20 }),
  );
});

test('byte arrays are equal only if their contents and classes are', () => {
  const bytes = Uint8Array.of(1, 2);
  expect({ bytes }).toStrictEqual({ bytes: Uint8Array.of(0, 1, 2).subarray(1) });
  expect(bytes).toEqual(expect.any(Uint8Array));
  for (const other of [Uint8Array.of(1, 3), Uint8Array.of(1, 2, 0), Buffer.of(1, 2), [1, 2], undefined]) {
    expect({ bytes }).not.toEqual({ bytes: other });
  }
});
