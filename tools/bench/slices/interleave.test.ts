import { expect, test } from 'vitest';
import { orderOf } from './interleave.ts';

test('three subjects run in every order within six passes', () => {
  const orders = Array.from({ length: 6 }, (_, pass) => orderOf(['a', 'b', 'c'], pass).join(''));
  expect(orders).toEqual(['abc', 'cba', 'bca', 'acb', 'cab', 'bac']);
});
