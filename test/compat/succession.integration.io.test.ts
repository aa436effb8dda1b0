import { encryptedBackupStore } from '@flotilla/client';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { DirectoryStore } from '../../packages/cli/src/recovery/destination/directory-store.ts';
import { removeDirectories, temporaryDirectory } from '../support/process/resources.ts';
import { settled } from '../support/process/shards.ts';
import { until } from '../support/process/waits.ts';
import { ENCRYPTION_KEY, encryptionFlag } from './fixture/archived.ts';
import { background } from './fixture/background.ts';
import { describeRecords } from './fixture/fixture.ts';
import { expectDemoted, openCluster } from './fixture/opened-cluster.ts';
import { describeShards } from './fixture/placed.ts';
import { setClock } from './fixture/stores.ts';
import { pinnedShards, SUCCESSION_SINCE, type Succession, tokenIdsOf } from './fixture/succession.ts';
import { readExpected, unpacked } from './recorded-files.ts';
import { testedReleases } from './releases.ts';

afterEach(() => {
  vi.restoreAllMocks();
  removeDirectories();
});

describe.each(testedReleases(SUCCESSION_SINCE))('a former primary and its successor of %s', (release) => {
  function recording(stage: 'taken-over' | 'resynced') {
    const expected = readExpected<Succession>(release, 'succession');
    setClock(expected.endedAtMs + 10_000);
    const directory = unpacked(release, `succession/${stage}/destination`);
    return {
      ...expected,
      destination: [directory, encryptionFlag()],
      to: encryptedBackupStore(new DirectoryStore(directory), [ENCRYPTION_KEY]),
      open: (cluster: string) => openCluster(unpacked(release, `succession/${stage}/${cluster}`)),
    };
  }

  test('the former primary serves until its archiver reads the takeover', async () => {
    const { open, to, formerRecords } = recording('taken-over');
    await using former = await open('former');
    expect(await describeRecords(former.db)).toEqual(formerRecords);
    await using archiver = background(({ signal, onEvent }) =>
      former.db.admin.follow({ to, signal, onSuccession: onEvent }),
    );
    await until('the takeover', () => archiver.events.length > 0, 60_000);
    expect(archiver.events[0]).toMatchObject({ event: 'replaced' });
    await expectDemoted(former);
  });

  test("a restore uses the successor's backups", async () => {
    const { destination, records, shards } = recording('resynced');
    await using cluster = await openCluster(temporaryDirectory(), { bootstrap: 's1', layout: 'range' });
    await cluster.db.admin.join({ 1: ['s1'] });
    await settled(cluster.db);
    await cluster.output('restore', ...destination);
    expect(await describeRecords(cluster.db)).toEqual(records);
    expect(await describeShards(cluster.db)).toEqual(shards);
  });

  test('a switch back to the merged shards loses no write, and applies the revocation', async () => {
    const { open, to, destination, records, shards, pinned, tokenIds } = recording('resynced');
    await using successor = await open('successor');
    await using former = await open('former');
    expect(await describeRecords(successor.db)).toEqual(records);
    expect(await pinnedShards(successor.db)).toEqual(pinned);
    expect((await former.db.admin.config()).extensions?.mergeEpoch).toBeGreaterThan(0);
    expect(await tokenIdsOf(former.db)).toHaveLength(tokenIds.length + 1);

    await using _archiver = background((options) =>
      successor.db.admin.follow({ ...options, to, every: 500 }),
    );
    await successor.db.put('upgraded', 'upgraded');
    const last = await describeRecords(successor.db);
    await successor.output('standby', 'demote', ...destination);
    await former.output('standby', 'promote', ...destination);

    const { db } = former;
    expect(await tokenIdsOf(db)).toEqual(tokenIds);
    expect(await describeShards(db)).toEqual(shards);
    // The resync has removed this boundary.
    await db.admin.splitAt('f');
    await settled(db, 120_000);
    expect(await describeRecords(db)).toEqual(last);
    const keys = Object.keys(last);
    expect((await db.getMany(keys)).map((record) => record?.text())).toEqual(keys);
    await former.output('verify');
  });
});
