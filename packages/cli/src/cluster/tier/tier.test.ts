import { type Db, type TierStatus, UnavailableError } from '@flotilla/client';
import { expect, test } from 'vitest';
import type { Context } from '../../framework/command-spec.ts';
import type { Output } from '../../framework/output.ts';
import { runInProcess } from '../../testing/run-in-process.ts';
import { tierActions } from './actions.ts';
import type { TierOptions } from './flags.ts';
import { followPass } from './follow-pass.ts';
import { statusLines } from './status-text.ts';
import { verifyCold } from './verify-cold.ts';

const group = {
  gid: 1,
  localBytes: 1_024,
  coldBytes: 4_096,
  finishedRun: 7,
  shardsDone: 0,
  shardsTotal: 0,
  problem: undefined,
};
const collection = { run: 7, timeMs: 0, objects: 2, objectBytes: 10_240, unreferencedBytes: 2_048 };
const finished: TierStatus = {
  destination: 's3://cold',
  rules: [],
  run: 7,
  groups: [group],
  unreachable: [],
  collection,
};

test.each([
  [['start'], 'use tier init, set, unset, run, recall, take-over or status'],
  [['init'], 'tier init takes a destination'],
  [['init', 'gs://bucket'], '"gs://bucket" is not a destination'],
  [['init', 's3://key:secret@bucket'], 'error: a destination cannot contain credentials'],
  [['set', '--after', '1d'], "tier set takes a prefix, or '' for all keys"],
  [['set', 'logs/'], 'like --after 30d'],
  [['set', 'logs/', '--after', '30'], '--after: "30" is not a duration'],
  [['run', 'logs/'], 'tier run takes no argument'],
  [['recall', 'logs/', '--after', '1d'], '--after is not an option of tier recall'],
])('tier %j is refused before it connects', async (args, message) => {
  expect(await runInProcess(['tier', ...args])).toMatchObject({
    code: 1,
    err: expect.stringContaining(message),
  });
});

test('the status shows totals, rules, passes and problems', () => {
  const rules = [
    { prefix: '', afterMs: 30 * 86_400_000 },
    { prefix: 'hot/', afterMs: undefined },
  ];
  const groups = [group, { ...group, gid: 2, shardsDone: 3, shardsTotal: 8, problem: 'cannot write' }];
  expect(
    statusLines(
      { ...finished, rules, groups, unreachable: [3], retainedBytes: 1_024, missingObjects: 2 },
      300_000,
    ),
  ).toEqual([
    'Destination: s3://cold',
    'Data: at least 2.0 KiB local, 8.0 KiB cold, 2.0 KiB unreferenced',
    'Collection: 2 objects of 10 KiB remained, recorded 5 min ago',
    'Retained: 1.0 KiB in unreferenced objects',
    '',
    'PREFIX  OFFLOAD AFTER',
    '""      30d',
    '"hot/"  never',
    '',
    'GROUP    LOCAL     COLD  PASS',
    '1      1.0 KiB  4.0 KiB  idle',
    '2      1.0 KiB  4.0 KiB  3 of 8 shards',
    '',
    'group 3: its leader did not answer; see flotilla status',
    'group 2: cannot write',
    'the destination lacks 2 objects with cold values; see flotilla verify --cold',
  ]);
});

test.each([
  ['a group has finished only an earlier pass', { groups: [{ ...group, finishedRun: 6 }] }, false, 0],
  ['a group does not answer', { unreachable: [2] }, false, 0],
  ['the collection is awaited', { collection: { ...collection, run: 6 } }, true, 0],
  ['the collection is not awaited', { collection: undefined }, false, 1],
])('the wait when %s', async (_, first, collects, left) => {
  const polled = [{ ...finished, ...first }, finished];
  const database = { admin: { tierStatus: async () => polled.shift() } } as unknown as Db;
  await followPass(database, {} as Output, { run: 7, collects });
  expect(polled).toHaveLength(left);
});

test('a recall ends only with its pass, also without --wait', async () => {
  const polled = [{ ...finished, groups: [{ ...group, finishedRun: 6 }] }, finished];
  const admin = { tierRecall: async () => ({ configNumber: 7 }), tierStatus: async () => polled.shift() };
  const output = { json: true, value: () => {}, flush: () => {} };
  const context = { output, globals: {}, database: async () => ({ admin }) } as unknown as Context;
  await tierActions.recall(context, '', {} as TierOptions);
  expect(polled).toEqual([]);
});

test('verify --cold follows cursors and splits, and is incomplete after an outage', async () => {
  const verify = async (shardCounts: number[], downShard?: number): Promise<unknown> => {
    const admin = {
      config: async () => ({
        shards: Array.from({ length: shardCounts.shift() ?? 0 }, () => ({ owner: 1 })),
        extensions: { tiering: {} },
      }),
      async verifyCold(shard: number, cursor?: Uint8Array) {
        if (shard === downShard) throw new UnavailableError('no answer');
        return { values: 1, bytes: 300, problems: [], more: cursor === undefined, next: Uint8Array.of(1) };
      },
    };
    const values: object[] = [];
    const output = { json: true, value: (value: object) => values.push(value), flush: () => {} };
    const context = { output, globals: {}, database: async () => ({ admin }) } as unknown as Context;
    const exitCode = await verifyCold(context, undefined).then(
      () => 0,
      (error: { exitCode: number }) => error.exitCode,
    );
    return { exitCode, ...values.at(-1) };
  };
  expect(await verify([6, 6])).toMatchObject({ exitCode: 0, result: 'verified', values: 12, bytes: 3_600 });
  expect(await verify([6, 6], 5)).toMatchObject({ exitCode: 3, cause: 'shard 5: no answer' });
  expect(await verify([6, 12, 13, 13])).toMatchObject({ exitCode: 0, result: 'verified', values: 26 });
});
