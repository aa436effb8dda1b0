import { expect, test } from 'vitest';
import { prefixEnd } from './bytes.ts';

test('prefixEnd does not modify a Buffer', () => {
  const prefix = Buffer.of(1, 2, 0xff);
  expect([...(prefixEnd(prefix) ?? [])]).toEqual([1, 3]);
  expect([...prefix]).toEqual([1, 2, 0xff]);
});
