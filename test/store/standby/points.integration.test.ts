import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { must } from '@flotilla/base';
import { type ArchiveStore, encryptedBackupStore } from '@flotilla/client';
import { followStandby } from '@flotilla/client/internal/standby';
import { decodeAuthPolicy, encodeAuthPolicy, limits, type PointHeader } from '@flotilla/wire';
import { afterEach, expect, test, vi } from 'vitest';
import { describeBackup, writeAncestry } from '../../../packages/client/src/admin/backup/ancestry.ts';
import {
  readPointFile,
  writePointFile,
} from '../../../packages/client/src/admin/backup/points/point-file.ts';
import { type Pair, type Site, Sites, withPair } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

const signKey = generateKeyPairSync('ml-dsa-44').privateKey.export({ type: 'pkcs8', format: 'pem' });

/** Writes a valid file that differs from a point in its header, and whose changes end with a zero byte. */
async function forge({ store }: Site, id: string, fields: Partial<PointHeader>): Promise<void> {
  const parts: Uint8Array[] = [];
  const file = await readPointFile(store, id, (_shard, _position, bytes) => parts.push(bytes));
  async function* journals(): AsyncGenerator<Uint8Array> {
    yield Buffer.concat(parts).with(-1, 0);
  }
  await writePointFile(store, { ...file, header: { ...file.header, ...fields } }, journals(), undefined);
}

/** Each damages the point after that of the standby. */
const damages: Record<string, readonly [reason: string, damage: (primary: Site, id: string) => unknown]> = {
  'is missing': ['missing-point', ({ files }, id) => files.delete(id)],
  'is truncated': [
    'corrupt-point',
    ({ files }, id) => files.set(id, must(files.get(id), id).subarray(0, -3)),
  ],
  'follows another file': [
    'forked-point',
    (primary, id) => forge(primary, id, { previousSha256: '0'.repeat(64) }),
  ],
  'has a rival from a clone': [
    'forked-point',
    (primary, id) => forge(primary, id, { id: id.replace(/\w{8}(-\w{8})$/, 'ffffffff$1') }),
  ],
};

async function expectStop({ sites, primary, standby, first }: Pair, reason: string): Promise<void> {
  await sites.until(() => standby.marker?.problem?.reason === reason, standby.events);
  expect(standby.marker).toMatchObject({ point: { id: first }, begun: undefined });
  expect(await standby.plan(primary)).toMatchObject({
    point: { id: first },
    problem: { reason },
    unreachable: { id: expect.any(String) },
  });
}

test.for(Object.entries(damages))(
  'a point that %s stops a standby until it is repaired',
  ([, [reason, damage]]) =>
    withPair(async (pair) => {
      const { sites, primary, standby, archiver, follower, first } = pair;
      await follower.stop();
      const id = await primary.pointAfter({ a: '2' });
      const last = await primary.pointAfter({ a: '3' });
      await archiver.stop();
      const intact = new Map(primary.files);
      await damage(primary, id);
      const other = sites.add();
      for (const site of [standby, other]) {
        site.follow(primary, { firstPoint: async () => first });
        await expectStop({ ...pair, standby: site }, reason);
      }
      // A restore could load the other history.
      await other.promote(primary, { acceptLoss: true, id: reason === 'forked-point' ? first : undefined });
      expect(await other.values()).toEqual({ a: '1' });
      primary.files.clear();
      for (const [name, bytes] of intact) primary.files.set(name, bytes);
      await standby.reach(last);
      expect(standby.marker?.problem).toBeUndefined();
    }),
);

test('a lost journal stops a standby', () =>
  withPair(async (pair) => {
    await pair.primary.db.admin.unfollow();
    await pair.primary.db.put('a', '2');
    pair.primary.archive();
    await expectStop(pair, 'missing-point');
  }));

test('a digest mismatch forbids a promotion', () =>
  withPair(async ({ primary, standby, follower }) => {
    await follower.stop();
    await forge(primary, await primary.pointAfter({ a: '2' }), {});
    const mismatch = { reason: 'digest-mismatch' };
    await expect(standby.promote(primary, { acceptLoss: true })).rejects.toMatchObject(mismatch);
    await expect(standby.follow(primary).ended).rejects.toMatchObject(mismatch);
    await expect(standby.plan(primary)).rejects.toMatchObject(mismatch);
  }));

test('a begun point must be completed before a promotion', () =>
  withPair(async ({ primary, standby, follower, archiver }) => {
    await follower.stop();
    const id = await primary.pointAfter({ a: '2' });
    await archiver.stop();
    for (let step = 1; standby.marker?.begun === undefined; step++)
      await standby.killedAt(step, ({ admin }) => followStandby(admin, primary.source));
    const file = must(primary.files.get(id), id);
    primary.files.delete(id);
    await expect(standby.promote(primary, { acceptLoss: true })).rejects.toMatchObject({
      reason: 'begun-point-unreadable',
    });
    primary.files.set(id, file);
    await standby.promote(primary, { acceptLoss: true });
    expect(await standby.values()).toEqual({ a: '2' });
  }));

test('a point of many chunks and of the largest values is applied', () =>
  withPair(async ({ primary, standby, archiver }) => {
    await archiver.stop();
    const large = 'x'.repeat(limits.valueBytes);
    const values = Object.fromEntries(
      Array.from({ length: 2_500 }, (_, at) => [`{t}${at}`, at < 3 ? large : '']),
    );
    await primary.db.putMany(values);
    primary.archive();
    await primary.demote();
    await standby.promote(primary);
    expect(await standby.values()).toEqual({ a: '1', ...values });
  }));

test('a current standby reads and lists no older point', () =>
  withPair(async ({ primary, standby, follower }) => {
    for (const a of '234') await standby.reach(await primary.pointAfter({ a }));
    await follower.stop();
    const current = must(primary.points.at(-1), 'a point');
    const next = await primary.pointAfter({ a: '5' });
    const [read, listed] = [new Set<string>(), new Set<string>()];
    const from: ArchiveStore = {
      ...primary.store,
      read(name) {
        read.add(name);
        return primary.store.read(name);
      },
      async files(directory, range) {
        const files = (await primary.store.files(directory)).filter(
          ({ name }) => range === undefined || (name >= range.from && name < range.to),
        );
        for (const { name } of files) listed.add(name);
        return files;
      },
    };
    standby.follow(primary, { from });
    await standby.reach(next);
    const points = (names: Iterable<string>) => [...names].filter((name) => /\/(point|shard)-/.test(name));
    expect(points(listed)).toEqual([current, next]);
    await standby.promote(primary, { from, acceptLoss: true });
    expect([current, next]).toEqual(expect.arrayContaining(points(read)));
  }));

test('a standby follows a new encryption key once it has it, and refuses unsigned points', async () => {
  const sites = new Sites();
  const [primary, standby] = [sites.add(), sites.add()];
  const [oldKey, newKey] = [randomBytes(32), randomBytes(32)];
  const before = encryptedBackupStore(primary.store, [oldKey]);
  const after = encryptedBackupStore(primary.store, [newKey, oldKey]);
  const stopsFor = (reason: string) =>
    sites.until(() => standby.marker?.problem?.reason === reason, standby.events);
  await sites.run(async () => {
    let archiver = primary.archive({ to: before, signKey, heartbeat: 1_000 });
    const { ended } = standby.follow(primary, { from: before, verifyKey: signKey });
    await standby.reach(await primary.pointAfter({ a: '1' }));
    await sites.until(() => standby.marker?.heartbeatMs === 900);
    await archiver.stop();
    archiver = primary.archive({ to: after, signKey });
    const id = await primary.pointAfter({ a: '2' });
    await stopsFor('wrong-key');
    standby.follow(primary, { from: after, verifyKey: signKey });
    await standby.reach(id);
    await expect(ended).rejects.toMatchObject({ reason: 'replaced' });
    await archiver.stop();
    primary.archive({ to: after });
    await stopsFor('bad-signature');
  });
});

test('a chain at the same positions is followed only if its backup descends from the point', () =>
  withPair(async (pair) => {
    const { sites, primary, standby, archiver, follower } = pair;
    await Promise.all([follower.stop(), archiver.stop()]);
    primary.archive({ signKey });
    await sites.until(() => primary.backups.length === 2);
    const { manifest } = await describeBackup(primary.store, must(primary.backups[1], 'a backup'));
    const intact = new Map(primary.files);
    await writeAncestry(primary.store, manifest, { ancestors: [], since: 0 });
    standby.follow(primary);
    await expectStop(pair, 'forked-point');
    for (const [name, bytes] of intact) primary.files.set(name, bytes);
    await standby.reach(await primary.pointAfter({ a: '2' }));
  }));

test('a standby without access control takes no point of a secured primary', () =>
  withPair(async ({ sites, primary, standby, follower, first }) => {
    await follower.stop();
    const auth = encodeAuthPolicy({ ...decodeAuthPolicy(undefined), enabled: true });
    await forge(primary, await primary.pointAfter({ a: '\0' }), { auth, authSha256: 'f'.repeat(64) });
    await expect(sites.add().follow(primary).ended).rejects.toMatchObject({ reason: 'unsecured' });
    standby.follow(primary);
    await sites.until(() => standby.marker?.problem?.reason === 'unsecured');
    expect(standby.marker?.point?.id).toBe(first);
    standby.follow(primary, { skipAuth: true });
    await standby.reach(must(primary.points.at(-1), 'a point'));
    await expect(standby.plan(primary)).rejects.toMatchObject({ reason: 'unsecured' });
    await expect(standby.promote(primary, { acceptLoss: true })).rejects.toMatchObject({
      reason: 'unsecured',
    });
    expect(standby.marker?.role).toBe('following');
    await standby.promote(primary, { acceptLoss: true, skipAuth: true });
    expect(standby.marker?.role).toBe('primary');
  }));
