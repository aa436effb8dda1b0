import { expect, test } from 'vitest';
import { type Grant, LockOrder } from './lock-order.ts';

const waiter: Grant = { caller: 'a', token: 20, calledAt: 1, queuedAt: 5 };

function check(...grants: readonly Grant[]): () => void {
  const order = new LockOrder('job');
  return () => {
    for (const grant of grants) order.add(grant);
  };
}

test('a caller that starts after a waiter has its place must be served after it', () => {
  const later = { caller: 'b', token: 10, calledAt: 6, queuedAt: undefined };
  expect(check(waiter, later)).toThrow('b (token 10) overtook a (token 20)');
  expect(check(later, waiter)).toThrow('overtook');
  expect(check(waiter, { ...later, token: 20 })).toThrow('both received token 20');
  expect(check(waiter, { ...later, token: 30 })).not.toThrow();
  expect(check(waiter, { ...later, calledAt: 4 })).not.toThrow();
  expect(check({ ...waiter, queuedAt: undefined }, later)).not.toThrow();
});
