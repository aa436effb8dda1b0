import { expect, test } from 'vitest';
import { Harness } from '../testing/harness.ts';
import { retryReasons } from './failure.ts';
import { Operation } from './operations/operation.ts';
import { Contender } from './transactions/contender.ts';

class IdleOperation extends Operation {
  settled(): void {}
}

test('the former members of an operation read and write the current ones', () => {
  const operation = new IdleOperation();
  const fallback = { gid: 2, epoch: 3 };
  operation.trouble = retryReasons.moved;
  operation.detour = fallback;
  expect([operation.retryReason, operation.fallback]).toEqual([retryReasons.moved, fallback]);
  expect([operation.trouble, operation.detour]).toEqual([retryReasons.moved, fallback]);
});

test('the turns of a contender are its tickets', () => {
  const contender = new Contender(new Harness().core, 1_000);
  expect(contender.turns).toBe(contender.tickets);
});
