import { expect, test } from 'vitest';
import { runInProcess } from '../../testing/run-in-process.ts';

test.each([
  ['delete backups', 'use backup create, list, verify or prune'],
  ['create backups --plan', '--plan is an option of backup prune'],
  ['prune backups --keep 1 --id x', '--id is an option of backup verify'],
  ['prune backups', 'needs --keep'],
  ['prune backups --keep 0', 'needs --keep'],
  ['prune backups --keep 7d', 'not a number of backups'],
  ['verify backups --id ../other', 'is not a backup ID'],
  ['prune backups --keep-for 7', '--keep-for: "7" is not a duration'],
  ['follow backups --incremental', '--incremental is an option of backup create'],
  ['follow backups --every often', '--every: "often" is not a duration'],
  ['history backups', 'needs --prefix'],
  ['history backups --prefix a --since noon', '--since: "noon" is not a duration'],
  ['create backups --prefix a', '--prefix is an option of backup history'],
  ['follow', 'needs a destination'],
  ['unfollow backups', 'takes no destination'],
  ['verify backups --at 2026-01-15T14:30', 'has no time zone'],
  ['create gs://bucket', 'use a directory or s3://BUCKET/PREFIX'],
])('backup %s is refused', async (line, text) => {
  const result = await runInProcess(['backup', ...line.split(' ')]);
  expect(result).toMatchObject({ code: 1, out: '', err: expect.stringContaining(text) });
});

test.each([
  's3://key:hunter2@bucket/prefix',
  's3://key:a/hunter2@bucket',
  'https://key:hunter2@127.0.0.1/bucket',
  's3://bucket?secret=hunter2',
])('credentials in a location are refused and not printed (%#)', async (location) => {
  const { code, err } = await runInProcess(['backup', 'list', location]);
  expect(code).toBe(1);
  expect(err).not.toContain('hunter2');
  expect(err).toContain('AWS_ACCESS_KEY_ID');
});
