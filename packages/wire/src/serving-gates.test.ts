import { expect, expectTypeOf, test } from 'vitest';
import { SERVED_FORMAT, type supports } from './index.ts';
import { features } from './versions.ts';

test('serving code cannot test for a feature of the served format', () => {
  expect(features.groupChoice).toBe(SERVED_FORMAT);
  expectTypeOf<'groupChoice'>().not.toExtend<Parameters<typeof supports>[1]>();
});
