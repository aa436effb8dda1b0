import { expect, test } from 'vitest';
import { isReadError } from './read-error.ts';

test('an I/O error is recognized by the code of Node.js and by that of LMDB', () => {
  const errors = ['EIO', 5, 'ENOSPC', 28].map((code) => Object.assign(new Error('failed'), { code }));
  expect(errors.map(isReadError)).toEqual([true, true, false, false]);
});
