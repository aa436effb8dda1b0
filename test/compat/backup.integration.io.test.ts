import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@flotilla/client';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { workingTree } from '../support/process/checkout.ts';
import { removeDirectories, temporaryDirectory } from '../support/process/resources.ts';
import { settled } from '../support/process/shards.ts';
import { commitTransaction } from './fixture/archived.ts';
import { DEFAULT_BACKUP_SINCE, type DefaultBackup, PACKED_FILES } from './fixture/default-backup.ts';
import { describeRecords } from './fixture/fixture.ts';
import { Stores, setClock } from './fixture/stores.ts';
import { SHOP_PREFIX, TOKENS, UNFINISHED_SINCE, type Unfinished } from './fixture/unfinished.ts';
import { readExpected, unpacked, unpackFiles, write } from './recorded-files.ts';
import { testedReleases } from './releases.ts';

const OPERATOR_TOKEN = 'operator-token-of-the-new-cluster';

/** The restore of a prefix keeps neither versions nor locks. */
function valuesOf(records: Readonly<Record<string, string>>): string[] {
  return Object.entries(records)
    .filter(([key]) => !key.includes('flotilla/'))
    .map(([key, text]) => `${key} ${text.slice(text.indexOf('sha256'))}`);
}

afterEach(() => {
  vi.restoreAllMocks();
  removeDirectories();
});

describe.each(testedReleases(UNFINISHED_SINCE))('the signed backups of %s', (release) => {
  const { backups, killedAtMs, auth } = readExpected<Unfinished>(release, 'unfinished');

  test.each(Object.entries(backups))(
    '%s verifies, and restores its records, TTLs and users',
    async (id, records) => {
      setClock(killedAtMs + 60_000);
      const directory = temporaryDirectory();
      unpackFiles(release, 'backup', directory);
      const backup = [
        join(directory, 'backups'),
        '--id',
        id,
        '--verify-key',
        join(directory, 'backup-signing.pub'),
      ];
      expect(await workingTree.output(['backup', 'verify', ...backup])).toContain(`verified backup ${id}`);

      await using stores = new Stores();
      const { address } = await stores.start({
        id: 's1',
        data: temporaryDirectory(),
        bootstrap: 's1',
        shards: '4',
      });
      await using setup = await connect(address);
      await setup.admin.join({ 1: ['s1'] });
      await settled(setup);
      await setup.admin.auth.addUser('operator', { roles: ['admin'], tokens: [OPERATOR_TOKEN] });
      const tokenFile = join(directory, 'operator.token');
      writeFileSync(tokenFile, OPERATOR_TOKEN, { mode: 0o600 });
      await workingTree.output(['restore', ...backup, '--endpoints', address, '--token-file', tokenFile]);

      await using db = await connect({ endpoints: address, token: TOKENS.root });
      expect(await describeRecords(db)).toEqual(records);
      const expiring = Object.keys(records).filter((key) => key.endsWith('/ttl-day'));
      expect(expiring).not.toEqual([]);
      for (const key of expiring) expect(((await db.ttl(key)) ?? 0) / 3_600_000).toBeCloseTo(24, 0);
      await db.admin.auth.removeUser('operator');
      expect(await db.admin.auth.list()).toMatchObject(auth);
      await using shop = await connect({ endpoints: address, token: TOKENS.shop });
      await shop.put(`${SHOP_PREFIX}new`, 'allowed');
      await expect(shop.get('other')).rejects.toMatchObject({ code: 'FLOTILLA_PERMISSION_DENIED' });
    },
  );

  test('restore their keys into a live cluster with another shard count', async () => {
    setClock(killedAtMs + 60_000);
    const directory = temporaryDirectory();
    unpackFiles(release, 'backup', directory);
    await using stores = new Stores();
    const { address } = await stores.start({
      id: 's1',
      data: temporaryDirectory(),
      bootstrap: 's1',
      shards: '3',
    });
    await using db = await connect(address);
    await db.admin.join({ 1: ['s1'] });
    await settled(db);
    for (const [id, records] of Object.entries(backups)) {
      const source = [
        join(directory, 'backups'),
        '--id',
        id,
        '--verify-key',
        join(directory, 'backup-signing.pub'),
      ];
      for (const prefix of new Set(Object.keys(records).map((key) => key.slice(0, 1))))
        await workingTree.output([
          'restore',
          ...source,
          '--prefix',
          prefix,
          '--overwrite',
          '--delete-extra',
          '--reset-request-ids',
          '--endpoints',
          address,
        ]);
      expect(valuesOf(await describeRecords(db))).toEqual(valuesOf(records));
    }
  });
});

test.each(testedReleases(DEFAULT_BACKUP_SINCE))(
  'a backup of a default cluster of %s restores into a new default cluster',
  async (release) => {
    const { takenAtMs, shardCount, records } = readExpected<DefaultBackup>(release, 'default-backup');
    setClock(takenAtMs + 1_000);
    const backups = temporaryDirectory();
    const packed = readFileSync(join(unpacked(release, 'default-backup'), PACKED_FILES), 'utf8');
    for (const [path, text] of Object.entries<string>(JSON.parse(packed)))
      write(join(backups, path), Uint8Array.fromBase64(text));
    await using stores = new Stores();
    const { address } = await stores.start({ id: 's1', data: temporaryDirectory(), bootstrap: 's1' });
    await using db = await connect(address);
    await db.admin.join({ 1: ['s1'] });
    expect((await settled(db)).shards).toHaveLength(16);

    await workingTree.output(['restore', backups, '--endpoints', address]);
    expect((await db.admin.config()).shards).toHaveLength(shardCount);
    expect(await describeRecords(db)).toEqual(records);
    expect(((await db.ttl('key/0')) ?? 0) / 3_600_000).toBeCloseTo(24, 0);
    expect(await commitTransaction(db, 'recorded')).toBe(true);
    expect(await db.tryLock('held', { ttl: 10_000 })).toBeUndefined();
    const { promise: data, resolve } = Promise.withResolvers<unknown>();
    await using _worker = db.queue('mail').work((job) => resolve(job.data));
    expect(await data).toBe('recorded');
  },
);
