import { type Db, UnavailableError } from '@flotilla/client';
import { expect, test } from 'vitest';
import { ExitCode, failureOf } from '../../framework/failure.ts';
import type { Output } from '../../framework/output.ts';
import { followDoubling } from './follow-doubling.ts';

test('a failure while following does not invite a second doubling', async () => {
  const status = () => Promise.reject(new UnavailableError('no store is reachable'));
  const error = await followDoubling({ admin: { status } } as unknown as Db, {} as Output, 8, true).catch(
    failureOf,
  );
  expect(error).toMatchObject({
    exitCode: ExitCode.unavailable,
    report: {
      code: 'FLOTILLA_UNAVAILABLE',
      message:
        'no store is reachable; the doubling continues: follow it with flotilla shards double --from 8',
      retry: 'never',
      outcome: 'unknown',
    },
  });
});

test.each([
  { isNew: true, count: 8 },
  { isNew: false, count: 3 },
])('the summary counts $count shards if isNew is $isNew', async ({ isNew, count }) => {
  const polled = [{ shardCount: 8, splitShards: 5, problems: [] }, { shardCount: 16 }];
  const database = { admin: { status: async () => polled.shift() } } as unknown as Db;
  const lines: string[] = [];
  const output = { line: (text: string) => lines.push(text) } as unknown as Output;
  expect(await followDoubling(database, output, 8, isNew)).toBe(16);
  expect(lines).toEqual([expect.stringMatching(`^split ${count} shards in `)]);
});
