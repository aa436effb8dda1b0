import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { utf8Encode, Xxh64 } from '@flotilla/base';
import { RecordDigest, shardOf } from '@flotilla/wire';
import { afterAll, expect, test } from 'vitest';
import { openBackupStore } from '../../packages/cli/src/backup/open-store.ts';
import { createBackup } from '../../packages/client/src/backup/create-backup.ts';
import type { BackupCut } from '../../packages/client/src/backup/ports.ts';
import { Cluster, devArgs } from './harness/cluster.ts';
import { runStep, stepsOf } from './harness/guide-steps.ts';
import { freePorts, removeDirectories } from './harness/resources.ts';
import { endAll, flotilla } from './harness/running.ts';
import { makeShellContext } from './harness/shell.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

/** Writes the backup of a cluster whose only key is `greeting`, and returns its ID. */
async function writeBackup(directory: string, shardCount: number, text: string): Promise<string> {
  const hasher = new Xxh64();
  const key = utf8Encode('greeting');
  const record = { key, version: 2, createVersion: 1, expiresAt: 0, value: utf8Encode(text) };
  const recordsOf = (shard: number) => (shard === shardOf(key, shardCount, hasher) ? [record] : []);
  const cut: BackupCut = {
    clusterId: 'lost',
    shardCount,
    attempt: 1,
    shards: Array.from({ length: shardCount }, (_, shard) => {
      const digest = new RecordDigest(hasher);
      const { length: records } = recordsOf(shard);
      if (records > 0) digest.add(record);
      const bytes = records * (key.length + record.value.length);
      return { shard, revision: 2, time: 0, recordDigest: digest.value(), records, bytes };
    }),
    async *pages(shard) {
      yield { records: recordsOf(shard), systemItems: [] };
    },
    release: async () => {},
    close: async () => {},
  };
  const cluster = { hasher, openCut: async () => cut, movingShards: async () => new Set<number>() };
  return (await createBackup(cluster, { to: await openBackupStore(directory) })).id;
}

test('the restore runbook and dev --restore load a backup, and a damaged one is refused', async () => {
  const port = await freePorts(1);
  const shell = makeShellContext([`127.0.0.1:${port}`]);
  const backups = join(shell.cwd, 'backups');
  const older = await writeBackup(backups, 1, 'older');
  await writeBackup(backups, 64, 'latest');

  for (const step of stepsOf('operations/restore.md'))
    await runStep({ ...step, command: step.command.replace('7401', String(port)) }, shell);
  await runStep({ command: 'flotilla get greeting', expected: ['latest'] }, shell);

  const args = ['--restore', backups, '--id', older];
  const local = await Cluster.start({ stores: 1, args });
  expect((await local.run(['get', 'greeting'])).out).toBe('older');
  await local.stop();

  rmSync(join(backups, older, 'shard-0000.records'));
  const directory = join(shell.cwd, 'unused');
  expect(await flotilla(devArgs(directory, local.port, 1, args))).toMatchObject({
    code: 1,
    err: expect.stringContaining('it is missing'),
  });
  expect(existsSync(directory)).toBe(false);
});
