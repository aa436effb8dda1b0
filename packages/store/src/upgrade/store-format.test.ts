import { expect, test } from 'vitest';
import { StoreFormat } from './store-format.ts';

test('the format is raised one write at a time, never above the supported one, and again after a failure', () => {
  const writes: ((failure?: Error) => void)[] = [];
  const format = new StoreFormat({ initial: 1, raise: (_format, done) => void writes.push(done) }, 2);
  format.raise(3);
  expect(writes).toHaveLength(0);
  format.raise(2);
  format.raise(2);
  expect(writes).toHaveLength(1);
  writes.pop()?.(new Error('ENOSPC'));
  expect(format.stored).toBe(1);
  format.raise(2);
  writes.pop()?.();
  format.raise(2);
  expect([format.stored, writes.length]).toEqual([2, 0]);
});
