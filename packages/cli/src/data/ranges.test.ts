import { PassThrough } from 'node:stream';
import type { Db } from '@flotilla/client';
import { afterEach, expect, test, vi } from 'vitest';
import { connector } from '../framework/connect.ts';
import { inputOf, runInProcess } from '../testing/run-in-process.ts';

afterEach(() => vi.restoreAllMocks());

test.each([
  { answer: 'y', asks: true, deletes: true },
  { answer: '', asks: true, deletes: false },
  { answer: 'yesterday', asks: true, deletes: false },
  { flags: ['--yes'], asks: false, deletes: true },
  { flags: ['--json'], asks: false, deletes: true },
  { piped: 'stdin', asks: false, deletes: true },
  { piped: 'stdout', asks: false, deletes: true },
])('del --prefix on a terminal: %j', async ({ answer = 'n', flags = [], piped, asks, deletes }) => {
  const deleteRange = vi.fn(async () => ({ deleted: 3 }));
  const db = { count: async () => 3, deleteRange, close: async () => {} };
  vi.spyOn(connector, 'open').mockResolvedValue(db as unknown as Db);
  const streams = {
    stdin: inputOf([answer]),
    stdout: new PassThrough(),
    stderr: new PassThrough({ encoding: 'utf8' }),
  };
  for (const [name, stream] of Object.entries(streams)) Object.assign(stream, { isTTY: name !== piped });
  const { code } = await runInProcess(['del', '--prefix', 'a/', ...flags], streams);
  expect(String(streams.stderr.read()).includes('Delete 3 keys with the prefix "a/"?')).toBe(asks);
  expect([deleteRange.mock.calls.length, code]).toEqual(deletes ? [1, 0] : [0, 1]);
});
