import type { Db } from '@flotilla/client';
import { expect, test } from 'vitest';
import { type Args, type KeyCommand, operationOf } from '../commands/command.ts';
import { keyCommands } from '../commands/keys.ts';
import { limits } from '../limits.ts';
import type { Reply } from '../resp/reply.ts';
import { commit } from './commit.ts';
import { ValueBudget } from './value-budget.ts';
import type { Operation } from './working-set.ts';

function operation(name: string): Operation {
  return operationOf(keyCommands[name] as KeyCommand, ['k'] as unknown as Args, 0);
}

/** Runs the commands on a key whose value cannot be read. `version` is the result of its deletion. */
async function run(names: string[], exists: boolean, version: number): Promise<[Reply[], number]> {
  let deletions = 0;
  const db = {
    get: () => Promise.reject(new Error('the object store is unavailable')),
    exists: () => Promise.resolve(exists),
    delete: () => {
      deletions++;
      return Promise.resolve({ version });
    },
  };
  const budget = new ValueBudget(limits.runningBytes);
  return [await commit(db as unknown as Db, names.map(operation), 1000, budget), deletions];
}

test('EXISTS and DEL of one key do not read its value', async () => {
  expect(await run(['exists', 'touch'], true, 7)).toEqual([[1, 1], 0]);
  expect(await run(['exists', 'del', 'exists', 'unlink'], true, 7)).toEqual([[1, 1, 0, 0], 1]);
  expect(await run(['exists', 'del'], false, 0)).toEqual([[0, 0], 0]);
});

test('DEL does not count a key that another client has just deleted', async () => {
  expect(await run(['exists', 'del'], true, 0)).toEqual([[0, 0], 1]);
});
