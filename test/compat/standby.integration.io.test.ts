import { type Db, encryptedBackupStore } from '@flotilla/client';
import { followStandby } from '@flotilla/client/internal/standby';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { DirectoryStore } from '../../packages/cli/src/recovery/destination/directory-store.ts';
import { temporaryFile } from '../../packages/cli/src/recovery/source/temporary-file.ts';
import { removeDirectories } from '../support/process/resources.ts';
import { until } from '../support/process/waits.ts';
import { commitAtomic, ENCRYPTION_KEY, encryptionFlag } from './fixture/archived.ts';
import { background } from './fixture/background.ts';
import { describeRecords } from './fixture/fixture.ts';
import { expectDemoted, openCluster } from './fixture/opened-cluster.ts';
import { LAYOUTS, type Layout } from './fixture/recorded-cluster.ts';
import { STANDBY_PHASES, STANDBY_SINCE, type Switch } from './fixture/standby.ts';
import { setClock } from './fixture/stores.ts';
import { readExpected, unpacked } from './recorded-files.ts';
import { compareVersions, testedReleases } from './releases.ts';

afterEach(() => {
  vi.restoreAllMocks();
  removeDirectories();
});

async function expectServing(
  db: Db,
  records: Switch['records'],
  phases: readonly string[] = STANDBY_PHASES,
): Promise<void> {
  for (const phase of phases) expect(await commitAtomic(db, phase), `the receipt of ${phase}`).toBe(true);
  expect(await describeRecords(db)).toEqual(records);
  expect(await commitAtomic(db, 'new')).toBe(false);
}

describe.each(testedReleases(STANDBY_SINCE))('a primary and its standby of %s', (release) => {
  const isBefore080 = compareVersions(release, '0.8.0') < 0;

  function recording(layout: Layout, stage: 'following' | 'demoted' | 'promoted') {
    const expected = readExpected<Switch>(release, `standby-${layout}`);
    setClock(expected.endedAtMs + 10_000);
    const directory = unpacked(release, `standby-${layout}/${stage}/destination`);
    return {
      ...expected,
      destination: [directory, encryptionFlag()],
      store: encryptedBackupStore(new DirectoryStore(directory), [ENCRYPTION_KEY]),
      open: (part: string) => openCluster(unpacked(release, `standby-${layout}/${part}`)),
    };
  }

  test.each(LAYOUTS)('follow after the upgrade, and switch without loss: %s', async (layout) => {
    const { open, store, destination, records } = recording(layout, 'following');
    await using primary = await open('following/primary');
    await using standby = await open('following/standby');
    expect(await describeRecords(primary.db)).toEqual(records);
    await using archiver = background((options) =>
      primary.db.admin.follow({ ...options, to: store, every: 500 }),
    );
    await using follower = background((options) =>
      followStandby(standby.db.admin, {
        ...options,
        from: store,
        temporaryFile,
        firstPoint: async () => undefined,
      }),
    );
    const since = Date.now();
    await primary.db.put('upgraded', 'upgraded');
    await until('a later point', () => follower.events.some(({ time = 0 }) => time >= since), 120_000);
    const last = await describeRecords(primary.db);

    await primary.output('standby', 'demote', ...destination);
    await standby.output('standby', 'promote', ...destination);
    await expectServing(standby.db, last);
    expect(archiver.events.map(({ event }) => event)).not.toContain('created');
  });

  test('after a disaster, a promotion needs consent, and has every archived write', async () => {
    const { open, destination, archived } = recording('hash', 'following');
    await using standby = await open('following/standby');
    expect(await standby.run('standby', 'promote', ...destination)).toMatchObject({
      code: 1,
      err: expect.stringContaining('--accept-loss'),
    });
    await standby.output('standby', 'promote', ...destination, '--accept-loss', '--take-over', '--force');
    await expectServing(standby.db, archived, STANDBY_PHASES.slice(0, -1));
  });

  test('a takeover from the stopped primary needs no force, and judges by its signs of life, or else its points', async () => {
    const { open, destination } = recording('hash', 'following');
    await using standby = await open('following/standby');
    const { code, out, err } = await standby.run(
      'standby',
      'promote',
      ...destination,
      '--accept-loss',
      '--take-over',
    );
    expect([code, out]).toEqual([0, expect.stringContaining('is recorded')]);
    expect(err.includes('the spacing of its restore points'), err).toBe(isBefore080);
  });

  test('a recorded demotion allows a promotion without loss', async () => {
    const { open, destination, records } = recording('hash', 'demoted');
    await using standby = await open('following/standby');
    await standby.output('standby', 'promote', ...destination);
    await expectServing(standby.db, records);
  });

  test('a recorded demotion can be undone, and then no longer allows a promotion without loss', async () => {
    const { open, destination, records, primaryId } = recording('hash', 'demoted');
    await using primary = await open('demoted/primary');
    await expectDemoted(primary);
    const { extensions } = await primary.db.admin.config();
    expect(extensions?.demotion?.cause).toBe(isBefore080 ? undefined : 'switch');
    await primary.output('standby', 'demote', ...destination, '--undo');
    await expectServing(primary.db, records);

    await using standby = await open('following/standby');
    const plan = await standby.output('standby', 'promote', ...destination, '--plan', '--json');
    expect(JSON.parse(plan)).toMatchObject({ sourceClusterId: primaryId, isLossless: false });
  });

  test('after a recorded promotion, the successor serves, and an undo is refused', async () => {
    const { open, destination, records, standbyId } = recording('hash', 'promoted');
    await using successor = await open('promoted/standby');
    expect(successor.db.clusterId).toBe(standbyId);
    await expectServing(successor.db, records);

    await using primary = await open('demoted/primary');
    expect(await primary.run('standby', 'demote', ...destination, '--undo')).toMatchObject({
      code: 1,
      err: expect.stringContaining('--force'),
    });
    await expectDemoted(primary);
  });
});
