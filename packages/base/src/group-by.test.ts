import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { groupBy } from './group-by.ts';

test('groupBy returns the groups of Map.groupBy in the same order', async () => {
  const keyOf = (item: number): number => item % 5;
  await fc.assert(
    fc.property(fc.array(fc.nat()), (items) => {
      expect([...groupBy(items, keyOf)]).toEqual([...Map.groupBy(items, keyOf)]);
    }),
  );
});
