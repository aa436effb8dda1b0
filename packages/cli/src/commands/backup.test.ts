import { expect, test } from 'vitest';
import { runInProcess } from '../testing/run-in-process.ts';

test.each([
  ['delete backups', 'use backup create, list, verify or prune'],
  ['create backups --plan', '--plan is an option of backup prune'],
  ['prune backups --keep 1 --id x', '--id is an option of backup verify'],
  ['prune backups', 'needs --keep'],
  ['prune backups --keep 0', 'needs --keep'],
  ['prune backups --keep 7d', 'not a number of backups'],
  ['verify backups --id ../other', 'is not a backup ID'],
  ['create gs://bucket', 'use a directory or s3://BUCKET/PREFIX'],
])('backup %s is refused', async (line, text) => {
  const result = await runInProcess(['backup', ...line.split(' ')]);
  expect(result).toMatchObject({ code: 1, out: '', err: expect.stringContaining(text) });
});
