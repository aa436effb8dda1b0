import { expect, test } from 'vitest';
import { operationOf } from '../../../packages/gateway/src/commands/command.ts';
import { lookUp } from '../../../packages/gateway/src/commands/table.ts';
import { Executor } from '../../../packages/gateway/src/execution/executor.ts';
import { ValueBudget } from '../../../packages/gateway/src/execution/value-budget.ts';
import type { Operation } from '../../../packages/gateway/src/execution/working-set.ts';
import { OK, ReplyError } from '../../../packages/gateway/src/resp/reply.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';

function operation(words: string[]): Operation {
  const call = lookUp(words as [string, ...string[]]);
  if (call instanceof ReplyError || !('apply' in call.command))
    throw new Error(`not a key command: ${words[0]}`);
  return operationOf(call.command, call.args, 0);
}

test('while all disks are full, commands and pipelines on several keys can read and delete, but not set', () =>
  ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS }).drive(async (cluster) => {
    const db = await cluster.connect();
    const executor = new Executor(db, 5_000, new ValueBudget(1_000_000));
    const send = (...commands: string[][]) => executor.run(commands.map(operation));
    // Each half has a key in every shard.
    const keys = [0, 1].flatMap((at) => [0, 1, 2, 3].map((shard) => `{${cluster.keys(shard, 1)[0]}}${at}`));
    expect(await send(...keys.map((key) => ['SET', key, '1']))).toEqual(keys.map(() => OK));
    for (const store of cluster.stores) store.freeBytes = 200_000_000;
    cluster.run(1_000);

    expect(await send(...keys.map((key) => ['GET', key]), ['GET', 'absent'])).toEqual([
      ...keys.map(() => '1'),
      null,
    ]);
    expect(await send(['DEL', ...keys.slice(0, 4)])).toEqual([4]);
    expect(await send(...keys.map((key) => ['DEL', key]))).toEqual([0, 0, 0, 0, 1, 1, 1, 1]);
    for (const commands of [
      keys.map((key) => ['SET', key, '2']),
      [
        ['EXISTS', ...keys],
        ['SET', 'new', '2'],
      ],
    ])
      expect((await send(...commands)).at(-1)).toMatchObject({
        message: expect.stringMatching(/^TRYAGAIN.*full/),
      });
    expect(await db.count()).toBe(0);
  }));
