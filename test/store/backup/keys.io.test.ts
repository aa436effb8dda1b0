import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type BackupStore, encryptedBackupStore } from '@flotilla/client';
import { listBackups } from '@flotilla/client/internal/timelines';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { DirectoryStore } from '../../../packages/cli/src/recovery/destination/directory-store.ts';
import { withKeyFile } from '../../../packages/cli/src/recovery/destination/keyed-destination.ts';
import { writeManifest } from '../../../packages/client/src/admin/backup/manifest.ts';

let plain: DirectoryStore;

function idOf(number: number): string {
  return `20260101T000000.000Z-0000000${number}`;
}

async function addBackup(store: BackupStore, number: number, sign?: () => string): Promise<void> {
  const time = Date.UTC(2026, 0);
  const mark = { shard: 0, revision: 1, time, recordDigest: { hi: 0, lo: 0 }, records: 0, bytes: 0 };
  const shards = [{ mark, records: { bytes: 0, sha256: '0'.repeat(64) } }];
  await writeManifest(store, { id: idOf(number), clusterId: 'a'.repeat(32), time, shards }, sign);
}

beforeEach(async () => {
  plain = new DirectoryStore(mkdtempSync(join(tmpdir(), 'flotilla-keys-')));
  for (const number of [1, 2]) await addBackup(encryptedBackupStore(plain, [new Uint8Array(32)]), number);
});
afterEach(() => rmSync(plain.location, { recursive: true }));

test('only denied access skips the check of the key', async () => {
  const keyless = await withKeyFile(plain, undefined);
  const failOnce = (code: string): unknown =>
    vi.spyOn(plain, 'read').mockImplementationOnce(() => {
      throw Object.assign(new Error(code), { code });
    });
  failOnce('EIO');
  await expect(addBackup(keyless, 3)).rejects.toMatchObject({ reason: 'storage' });
  writeFileSync(join(plain.location, idOf(2), 'manifest.json'), '');
  await expect(addBackup(keyless, 3)).rejects.toMatchObject({ reason: 'wrong-key' });
  failOnce('EACCES');
  await expect(addBackup(keyless, 3)).resolves.toBeUndefined();
});

test('an unsigned backup cannot follow a signed one', async () => {
  const unsigned = () => withKeyFile(plain, undefined, undefined, true);
  await addBackup(plain, 3);
  await addBackup(await unsigned(), 4);
  await addBackup(plain, 5, () => 'AAAA');
  await expect(addBackup(await unsigned(), 6)).rejects.toThrow(`${idOf(5)} is signed: add --sign-key`);
  await addBackup(await withKeyFile(plain, undefined), 6, () => 'AAAA');
});

test('backups with another key are listed as unreadable, unless none opens', async () => {
  await expect(listBackups(plain)).rejects.toMatchObject({ reason: 'wrong-key' });
  await addBackup(plain, 3);
  expect((await listBackups(plain)).map(({ state }) => state)).toEqual([
    'unreadable',
    'unreadable',
    'complete',
  ]);
});
