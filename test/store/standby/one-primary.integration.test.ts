import { generateKeyPairSync } from 'node:crypto';
import { must } from '@flotilla/base';
import { type ArchiveStore, BackupError } from '@flotilla/client';
import { resyncStandby, takeOverFrom, undoDemotion } from '@flotilla/client/internal/standby';
import { afterEach, expect, test, vi } from 'vitest';
import { StandbyCluster } from '../../../packages/client/src/admin/standby/cluster.ts';
import { memoryStore } from '../../support/store/memory-backup-store.ts';
import { type Site, withPair } from '../../support/store/standby-rig.ts';
import { connectTo } from '../../support/store/two-sites.ts';

// After each mistake or failure, applications that list both sites must find the right cluster.

afterEach(() => vi.restoreAllMocks());

const LOSSY = { acceptLoss: true } as const;
const UNUSABLE = { reason: 'destination-unusable' } as const;

async function expectChosen(wanted: Site, other: Site): Promise<void> {
  await using db = await connectTo([wanted, other]);
  expect(db.clusterId).toBe(wanted.db.clusterId);
}

/** A promotion beside a running primary is a drill, and a takeover is refused. */
async function expectNoPrimary(promotion: Promise<unknown>, takeOver: boolean): Promise<void> {
  if (takeOver) await expect(promotion).rejects.toMatchObject({ reason: 'primary-running' });
  else expect(await promotion).toMatchObject({ isDrill: true });
}

function failingSigns(store: ArchiveStore, failures: number): ArchiveStore {
  let left = failures;
  return {
    ...store,
    async *read(name) {
      if (name.startsWith('activity/') && left-- > 0) throw Object.assign(new Error('EIO'), { code: 'EIO' });
      yield* store.read(name);
    },
  };
}

test('a failed read refuses a takeover', () =>
  withPair(async ({ primary, standby }) => {
    const from = failingSigns(primary.store, 1);
    await expect(standby.promote(primary, { ...LOSSY, takeOver: true, from })).rejects.toMatchObject(
      UNUSABLE,
    );
    await expectChosen(primary, standby);
  }));

const denied = (): Promise<never> => Promise.reject(new BackupError('storage', 'access denied'));

test.for([
  ['location', () => memoryStore()],
  ['credential', (store: ArchiveStore) => ({ ...store, directories: denied, files: denied })],
  [
    'key',
    (store: ArchiveStore) => ({
      ...store,
      read(): never {
        throw new BackupError('wrong-key', 'the file has another key');
      },
    }),
  ],
] as const)('with a wrong %s, only a forced takeover makes a primary', ([, wrong]) =>
  withPair(async ({ sites, primary, standby, archiver }) => {
    await archiver.stop();
    await sites.sleep(2_000);
    const { id } = must(standby.marker?.point, 'a point');
    const options = { ...LOSSY, takeOver: true, id, from: wrong(primary.store) };
    for (const command of ['plan', 'promote'] as const)
      await expect(standby[command](primary, options)).rejects.toMatchObject(UNUSABLE);
    expect(standby.marker?.role).toBe('following');

    sites.destroy(primary);
    await expect(standby.promote(primary, { ...options, force: true })).rejects.toMatchObject({
      reason: 'takeover-not-recorded',
    });
    expect((await standby.db.admin.config()).extensions?.standby?.role).toBe('primary');
  }),
);

test('an interrupted drill does not become a primary with a wrong location', () =>
  withPair(async ({ primary, standby }) => {
    vi.spyOn(StandbyCluster.prototype, 'recordRole').mockRejectedValueOnce(new Error('killed'));
    await expect(standby.promote(primary, LOSSY)).rejects.toThrow('killed');
    const options = { ...LOSSY, from: memoryStore() };
    await expect(standby.promote(primary, { ...options, takeOver: true })).rejects.toMatchObject(UNUSABLE);
    await expectNoPrimary(standby.promote(primary, options), false);
  }));

test('a takeover needs the key of the archiver, although a later backup is not signed', () =>
  withPair(async ({ sites, primary, standby, archiver }) => {
    await archiver.stop();
    const signKey = generateKeyPairSync('ml-dsa-44').privateKey.export({ type: 'pkcs8', format: 'pem' });
    const signing = primary.archive({ signKey, fullEvery: 5_000 });
    await sites.sleep(8_000);
    await standby.reach(await primary.pointAfter({ b: '2' }));
    await signing.stop();
    await primary.db.admin.backup({ to: primary.store });
    sites.destroy(primary);
    expect((await standby.plan(primary)).isSigned).toBe(true);
    await expect(standby.promote(primary, { ...LOSSY, takeOver: true })).rejects.toMatchObject({
      reason: 'sign-key-needed',
    });
  }));

test('a destination with only backups of the primary does not show that it is silent', () =>
  withPair(async ({ primary, standby, follower }) => {
    await follower.stop();
    const from = memoryStore();
    await primary.db.put('b', '2');
    await primary.db.admin.backup({ to: from });
    expect((await standby.plan(primary, { from })).activity).toBeUndefined();
    await expect(standby.promote(primary, { ...LOSSY, from })).rejects.toMatchObject({
      reason: 'avoidable-loss',
    });
  }));

test('a standby or a drill cluster records no takeover in a destination with only backups', () =>
  withPair(async ({ primary, standby, follower }) => {
    await follower.stop();
    const from = memoryStore();
    await primary.db.admin.backup({ to: from });
    const { id } = must(standby.marker?.point, 'a point');
    const refused = { reason: 'succession-unknown' };
    await expect(standby.promote(primary, { ...LOSSY, takeOver: true, from, id })).rejects.toMatchObject(
      refused,
    );
    await standby.promote(primary, LOSSY);
    await expect(takeOverFrom(standby.db.admin, { from })).rejects.toMatchObject(refused);
    await expectChosen(primary, standby);
  }));

test('a takeover sees the points of an older archiver whose heartbeat is rare', () =>
  withPair(async ({ sites, primary, standby, archiver }) => {
    await archiver.stop();
    primary.archive({ heartbeat: 900_000 });
    await standby.reach(await primary.pointAfter({ b: '2' }));
    const { store } = primary;
    const from: ArchiveStore = {
      ...store,
      read: (name) => (name.startsWith('activity/') ? memoryStore() : store).read(name),
    };
    const onWait = (): void => void sites.sleep(3_000).then(() => primary.db.put('c', '3'));
    await expectNoPrimary(standby.promote(primary, { ...LOSSY, takeOver: true, from, onWait }), true);
  }));

test('a plan says that it cannot read the signs of life', () =>
  withPair(async ({ sites, primary, standby, archiver }) => {
    await archiver.stop();
    sites.destroy(primary);
    const onWarning = vi.fn();
    const from = failingSigns(primary.store, Number.POSITIVE_INFINITY);
    expect((await standby.plan(primary, { from, onWarning })).activity).toBeUndefined();
    expect(onWarning).toHaveBeenCalledWith(expect.stringContaining('whether the primary runs'));
  }));

test.for([true, false])('a sign of life refutes the record of a demotion (takeover: %s)', (takeOver) =>
  withPair(async ({ sites, primary, standby }) => {
    await primary.demote();
    await undoDemotion(primary.db.admin, { to: memoryStore(), force: true });
    await sites.sleep(30_000);
    await standby.reach(await primary.pointAfter({ b: '2' }));
    expect((await standby.plan(primary)).activity?.kind).toBe('alive');
    await expectNoPrimary(standby.promote(primary, { ...LOSSY, takeOver }), takeOver);
    await sites.sleep(10_000);
    await expectChosen(primary, standby);
  }),
);

test('a plan sees a successor that has not finished its first backup', () =>
  withPair(async ({ sites, primary, standby, archiver, first }) => {
    const third = sites.add();
    third.follow(primary);
    await third.reach(first);
    await archiver.stop();
    await standby.promote(primary, { ...LOSSY, takeOver: true });
    sites.destroy(primary);
    const { store } = primary;
    const write: ArchiveStore['write'] = async (name, data) => {
      if (name.includes('manifest')) await sites.sleep(600_000);
      await store.write(name, data);
    };
    standby.archive({ to: { ...store, write } });
    await sites.sleep(15_000);
    expect((await third.plan(primary)).activity?.kind).toBe('alive');
    await expectNoPrimary(third.promote(primary, LOSSY), false);
    await expectChosen(standby, third);
  }));

test('a planned switch to a drill cluster is refused, and names the way to reopen the primary', () =>
  withPair(async ({ primary, standby }) => {
    await standby.promote(primary, LOSSY);
    await primary.pointAfter({ b: '2' });
    await primary.demote();
    expect((await standby.plan(primary)).activity?.isDemoted).toBe(true);
    await expect(standby.promote(primary)).rejects.toThrow('demote --undo');
    await undoDemotion(primary.db.admin, { to: primary.store });
    await expectChosen(primary, standby);
  }));

test('a takeover finishes a promotion that has stopped before it recorded its role', () =>
  withPair(async ({ sites, primary, standby, archiver }) => {
    await archiver.stop();
    vi.spyOn(StandbyCluster.prototype, 'recordRole').mockRejectedValueOnce(new Error('killed'));
    await expect(standby.promote(primary, LOSSY)).rejects.toThrow('killed');
    await takeOverFrom(standby.connect().admin, { from: primary.store });
    primary.archive();
    await sites.until(() => primary.marker?.role === 'demoted');
    await expectChosen(standby, primary);
  }));

test('a forced takeover after a drill replaces a running primary, and names the omitted writes', () =>
  withPair(async ({ sites, primary, standby }) => {
    await standby.promote(primary, LOSSY);
    await primary.pointAfter({ b: '2' });
    const onWarning = vi.fn();
    await takeOverFrom(standby.db.admin, { from: primary.store, force: true, onWarning });
    expect(onWarning).toHaveBeenCalledWith(expect.stringContaining('omits later writes'));
    await sites.until(() => primary.marker?.role === 'demoted');
    await expectChosen(standby, primary);
  }));

test('a resync without a restore point is refused', () =>
  withPair(async ({ primary, standby }) => {
    await primary.demote();
    const options = { ...standby.source, firstPoint: async () => undefined, resync: {} };
    await expect(resyncStandby(primary.connect().admin, options)).rejects.toMatchObject({
      reason: 'no-restore-point',
    });
    expect(primary.marker?.role).toBe('demoted');
  }));
