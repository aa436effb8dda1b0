import { generateKeyPairSync } from 'node:crypto';
import { must } from '@flotilla/base';
import type { ArchiveStore } from '@flotilla/client';
import { Journals } from '@flotilla/client/core';
import { afterEach, expect, test, vi } from 'vitest';
import {
  readPointFile,
  writePointFile,
} from '../../../packages/client/src/admin/backup/points/point-file.ts';
import { type Pair, withPair } from '../../support/store/standby-rig.ts';

// The archiver must start a new chain, although the journals have every change since its last point.

afterEach(() => vi.restoreAllMocks());

const signKey = generateKeyPairSync('ml-dsa-44').privateKey.export({ type: 'pkcs8', format: 'pem' });

/** Checks that the standby and a restore of the second chain both have the primary's values. */
async function expectNoGap({ sites, primary, standby }: Pair): Promise<void> {
  await sites.until(() => primary.backups.length === 2);
  const id = await primary.pointAfter({ last: '1' });
  await standby.reach(id);
  await standby.promote(primary, { acceptLoss: true });
  const values = await primary.values();
  expect(await standby.values()).toEqual(values);
  expect(await (await primary.restored(id)).values()).toEqual(values);
}

test.for([false, true])('a standby continues after a new signing key (doubling: %s)', (isDoubled) =>
  withPair(async (pair) => {
    const { primary, standby, archiver } = pair;
    await archiver.stop();
    await primary.db.putMany([...'abcdefgh'].map((key) => [key, '2'] as const));
    if (isDoubled) await primary.doubleShards();
    await primary.db.deleteMany([...'abcd']);
    primary.archive({ signKey });
    standby.follow(primary, { verifyKey: signKey });
    await expectNoGap(pair);
  }),
);

test('a standby continues from a point that was stored but not acknowledged', () =>
  withPair(async (pair) => {
    const { primary, standby, archiver } = pair;
    const acknowledge = vi.spyOn(Journals.prototype, 'acknowledge').mockImplementation(function* () {});
    await standby.reach(await primary.pointAfter({ a: '2' }));
    await archiver.stop();
    acknowledge.mockRestore();
    await primary.db.put('b', '3');
    primary.archive({ signKey });
    await expectNoGap(pair);
  }));

test('a standby continues after a restart that finds an old point missing', () =>
  withPair(async (pair) => {
    const { primary, standby, archiver, first } = pair;
    await standby.reach(await primary.pointAfter({ a: '2' }));
    await archiver.stop();
    primary.files.delete(first);
    await primary.db.put('b', '3');
    primary.archive();
    await expectNoGap(pair);
  }));

test('a standby continues after the loss of a backup file under writes', () =>
  withPair(async (pair) => {
    const { primary } = pair;
    primary.files.delete(`${primary.backups[0]}/shard-0001.records`);
    for (let at = 0; at < 1_000 && primary.backups.length < 2; at++) await primary.db.put(`k${at}`, '');
    await expectNoGap(pair);
  }));

test.for(['fails', 'is interrupted'])('a standby continues after a replacement backup that %s', (what) =>
  withPair(async (pair) => {
    const { sites, primary, archiver } = pair;
    await archiver.stop();
    await primary.db.put('a', '2');
    let hasFailed = false;
    const write: ArchiveStore['write'] = async (name, data) => {
      if (hasFailed || !name.endsWith('.records')) return primary.store.write(name, data);
      hasFailed = true;
      await sites.sleep(2_000);
      throw new Error('the disk is full');
    };
    const second = primary.archive({ signKey, to: { ...primary.store, write } });
    await sites.until(() => hasFailed);
    await primary.db.put('b', '3');
    await sites.sleep(1_000);
    if (what === 'is interrupted') await second.stop().then(() => primary.archive({ signKey }));
    await expectNoGap(pair);
  }),
);

test('a new chain does not continue a point of another history', () =>
  withPair(async ({ sites, primary, standby, archiver, first }) => {
    await archiver.stop();
    const parts: Uint8Array[] = [];
    const file = await readPointFile(primary.store, first, (_shard, _position, bytes) => parts.push(bytes));
    async function* journals(): AsyncGenerator<Uint8Array> {
      yield* parts;
    }
    const shards = file.header.shards.map((each) => (each.records > 0 ? { ...each, checksum: 1 } : each));
    await writePointFile(
      primary.store,
      { ...file, header: { ...file.header, shards } },
      journals(),
      undefined,
    );
    await primary.db.put('a', '2');
    primary.archive({ signKey });
    await sites.until(() => standby.marker?.problem?.reason === 'missing-point', standby.events);
    expect(primary.backups).toHaveLength(2);
    expect(await (await primary.restored(must(primary.points.at(-1), 'a point'))).values()).toEqual({
      a: '2',
    });
  }));
