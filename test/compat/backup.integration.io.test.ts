import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@flotilla/client';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { workingTree } from '../support/process/checkout.ts';
import { removeDirectories, temporaryDirectory } from '../support/process/resources.ts';
import { settled } from '../support/process/shards.ts';
import { describeRecords } from './fixture/fixture.ts';
import { Stores, setClock } from './fixture/stores.ts';
import { SHOP_PREFIX, TOKENS, UNFINISHED_SINCE, type Unfinished } from './fixture/unfinished.ts';
import { readExpected, unpackFiles } from './recorded-files.ts';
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
          '--endpoints',
          address,
        ]);
      expect(valuesOf(await describeRecords(db))).toEqual(valuesOf(records));
    }
  });
});
