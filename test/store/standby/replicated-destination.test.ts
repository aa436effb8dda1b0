import { type ArchiveStore, encryptedBackupStore } from '@flotilla/client';
import { undoDemotion } from '@flotilla/client/internal/standby';
import { afterEach, expect, test, vi } from 'vitest';
import { memoryStore } from '../../support/store/memory-backup-store.ts';
import { type Site, withPair } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

/** Returns a bucket that has received the present files of a site, and receives no later ones. */
function replicaOf({ files }: Site): ArchiveStore {
  const replicated = new Set(files.keys());
  return { ...memoryStore(new Map(files)), isReplica: async (name) => replicated.has(name) };
}

test('a replica that lacks an undo does not prove that a promotion loses nothing', () =>
  withPair(async ({ primary, standby, archiver }) => {
    await primary.demote();
    const from = replicaOf(primary);
    await archiver.stop();
    await undoDemotion(primary.db.admin, { to: primary.store });
    await primary.connect().put('a', '2');
    await expect(standby.promote(primary, { from })).rejects.toMatchObject({
      reason: 'loss-not-accepted',
      message: expect.stringContaining('promote with the bucket that the demotion used'),
    });
    expect(await standby.promote(primary, { from, acceptLoss: true, takeOver: true })).toMatchObject({
      isLossless: false,
      formerClusterId: primary.db.clusterId,
    });
    expect(await standby.values()).toEqual({ a: '1' });
  }));

test('a standby that follows a replica is promoted without loss from the original', () =>
  withPair(async ({ sites, primary }) => {
    const { point } = await primary.demote();
    const [standby, from] = [sites.add(), replicaOf(primary)];
    standby.follow(primary, { from });
    await standby.reach(point.id);
    expect(await standby.plan(primary, { from })).toMatchObject({ isLossless: false, isReplica: true });
    expect(await standby.promote(primary)).toMatchObject({ isLossless: true });
  }));

test('a copy that is not marked as a replica ends its proof once it has the undo', () =>
  withPair(async ({ primary, standby }) => {
    await primary.demote();
    const earlier = new Map(primary.files);
    await undoDemotion(primary.db.admin, { to: primary.store });
    // The copy receives no deletions.
    const from = memoryStore(new Map([...earlier, ...primary.files]));
    await expect(standby.promote(primary, { from })).rejects.toMatchObject({ reason: 'loss-not-accepted' });
  }));

test('an encrypted store reports the replicas of its storage', async () => {
  const plain: ArchiveStore = { ...memoryStore(), isReplica: async () => true };
  const store = encryptedBackupStore(plain, [new Uint8Array(32)]);
  expect(await store.isReplica?.('a/b')).toBe(true);
});
