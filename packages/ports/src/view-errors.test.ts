import { CorruptionError } from '@flotilla/base';
import { expect, test } from 'vitest';
import { isViewUnavailable, ViewUnavailableError } from './view-errors.ts';

test.each([
  [new ViewUnavailableError('the view has expired'), true],
  [Object.assign(new Error('too many open files'), { code: 'EMFILE', syscall: 'open' }), true],
  [new CorruptionError('a block has a wrong checksum'), false],
  [new Error('the snapshot of an adapter for 0.2.0 has expired'), true],
  [new TypeError('a bug'), false],
])('only an expired view or a failed system call calls for a new view: %s', (cause, expected) => {
  expect(isViewUnavailable(cause)).toBe(expected);
});
