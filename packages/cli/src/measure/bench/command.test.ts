import { UnavailableError } from '@flotilla/client';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { connector } from '../../framework/connect.ts';
import { runInProcess } from '../../testing/run-in-process.ts';

beforeEach(() => void vi.spyOn(connector, 'open').mockRejectedValue(new UnavailableError('no cluster')));
afterEach(() => void vi.restoreAllMocks());

test('a transfer needs two keys', async () => {
  expect(await runInProcess(['bench', '--workload=txn', '--keys=1'])).toMatchObject({
    code: 1,
    err: expect.stringContaining('--keys: "1" is not a whole number from 2 to'),
  });
});

test.each([
  ['--duration', '600h', '--duration: "600h" is out of range: use 100ms to 240h'],
  ['--duration', '99ms', '--duration: "99ms" is out of range: use 100ms to 240h'],
  ['--warmup', '600h', '--warmup: "600h" is out of range: use 0ms to 240h'],
  ['--warmup', '5', '--warmup: "5" is not a duration'],
])('bench refuses %s %s, and names the flag', async (flag, text, message) => {
  expect(await runInProcess(['bench', flag, text])).toMatchObject({
    code: 1,
    err: expect.stringContaining(message),
  });
});
