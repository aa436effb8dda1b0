import { expect, test } from 'vitest';
import { limits } from '../limits.ts';
import { Cursors } from './cursors.ts';

test('a cursor serves its owner until the next one is used', () => {
  const cursors = new Cursors();
  const first = cursors.add('alice', 'a', '0');
  const second = cursors.add('alice', 'b', first);
  expect(Number.isSafeInteger(Number(first))).toBe(true);
  expect(() => cursors.resume('bob', second)).toThrow('invalid cursor');
  expect([first, first, second].map((cursor) => cursors.resume('alice', cursor))).toEqual(['a', 'a', 'b']);
  expect(() => cursors.resume('alice', first)).toThrow('invalid cursor');
});

test('the oldest cursor is dropped at the limit', () => {
  const cursors = new Cursors();
  const [oldest = ''] = Array.from({ length: limits.cursors }, () => cursors.add('', 'a', '0'));
  expect(cursors.resume('', oldest)).toBe('a');
  cursors.add('', 'a', '0');
  expect(() => cursors.resume('', oldest)).toThrow('invalid cursor');
});
