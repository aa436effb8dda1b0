import { expect, test } from 'vitest';
import { isOutOfSpace } from './out-of-space.ts';

test.each([
  [{ code: 'ENOSPC', errno: -28 }, true],
  [{ code: 'Unknown system error -122', errno: -122 }, true],
  [{ code: 'EIO', errno: -5 }, false],
  [undefined, false],
])('%j is a lack of space: %s', (cause, expected) => {
  expect(isOutOfSpace(cause)).toBe(expected);
});
