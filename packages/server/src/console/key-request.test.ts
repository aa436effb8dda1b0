import { expect, test } from 'vitest';
import { keyQueryOf } from './key-request.ts';

test('the parameters are hexadecimal', () => {
  expect(Object.fromEntries(keyQueryOf({ 'flotilla-query': 'prefix=&after=00fF' }))).toEqual({
    prefix: Uint8Array.of(),
    after: Uint8Array.of(0, 255),
  });
});

test.each([undefined, 'key=6', 'key=zz'])('the query %s is rejected', (query) => {
  expect(() => keyQueryOf({ 'flotilla-query': query })).toThrow(expect.objectContaining({ status: 400 }));
});
