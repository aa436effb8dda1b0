import { createHash, generateKeyPairSync } from 'node:crypto';
import { promoteStandby, takeOverFrom, undoDemotion } from '@flotilla/client/internal/standby';
import { afterEach, expect, test, vi } from 'vitest';
import { planTakeover } from '../../../packages/client/src/admin/backup/succession/takeover.ts';
import { StandbyCluster } from '../../../packages/client/src/admin/standby/cluster.ts';
import { choose, memoryDestination } from '../../support/store/choose-source.ts';
import { memoryStore } from '../../support/store/memory-backup-store.ts';
import { type Site, withPair } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

/** A refused undo of version 0.6.0 deletes the note of the demotion, which has the only time. */
function leaveOnlyPromotionNote({ files, db }: Site, clusterId: string): void {
  for (const name of files.keys()) if (name.startsWith('succession/')) files.delete(name);
  const name = createHash('sha256').update(db.clusterId).digest('hex').slice(0, 32);
  files.set(`demotions/${name}-promoted.json`, Buffer.from(JSON.stringify({ clusterId })));
}

test('a note without a time does not apply after the switch back', () =>
  withPair(async ({ primary, standby, archiver }) => {
    await primary.demote();
    await standby.promote(primary);
    await archiver.stop();
    leaveOnlyPromotionNote(primary, standby.db.clusterId);
    standby.archive();
    const point = await standby.pointAfter({ a: '2' });
    primary.follow(standby, { resync: { former: primary.store } });
    await primary.reach(point);
    await standby.demote();
    await primary.promote(standby);
    primary.archive();
    await primary.pointAfter({ a: '3' });
    const shared = memoryDestination(new Map([...primary.files, ...standby.files]));
    expect((await choose(shared, {})).id).toContain(`${primary.backups.at(-1)}/point-`);
    await primary.demote();
    await undoDemotion(primary.db.admin, { to: primary.store });
    expect(await primary.values()).toEqual({ a: '3' });
  }));

test('a note without a time refuses the undo of a cluster that was itself promoted', () =>
  withPair(async ({ primary, standby, archiver }) => {
    await archiver.stop();
    await standby.promoteUnfenced(primary);
    standby.archive();
    await standby.pointAfter({ a: '2' });
    await standby.demote();
    leaveOnlyPromotionNote(standby, 'third');
    await expect(undoDemotion(standby.db.admin, { to: standby.store })).rejects.toThrow('cluster third');
  }));

test('a reopened cluster fences a successor that was lost before its first backup', () =>
  withPair(async ({ sites, primary, standby }) => {
    const [{ admin }, replaces, onWarning] = [primary.db, standby.db.clusterId, vi.fn()];
    await primary.demote();
    await standby.promote(primary);
    await undoDemotion(admin, { to: primary.store, force: true, onWarning });
    expect(onWarning).toHaveBeenCalledWith(expect.stringContaining(`--replaces ${replaces} --force`));
    await expect(takeOverFrom(admin, { ...primary.source, replaces })).rejects.toThrow('--force');
    for (const changed of [true, false])
      expect(await takeOverFrom(admin, { ...primary.source, replaces, force: true })).toMatchObject({
        changed,
      });
    standby.archive({ to: primary.store });
    await sites.until(() => standby.marker?.role === 'demoted');
    expect(await primary.values()).toEqual({ a: '1' });
  }));

test('a cluster that signs its backups needs its key to fence a successor without backups', () =>
  withPair(async ({ sites, primary, standby, archiver }) => {
    const signKey = generateKeyPairSync('ml-dsa-44').privateKey.export({ type: 'pkcs8', format: 'pem' });
    const takeover = { ...primary.source, replaces: standby.db.clusterId, force: true };
    await primary.demote();
    await standby.promote(primary);
    await archiver.stop();
    await undoDemotion(primary.db.admin, { to: primary.store, force: true });
    primary.archive({ signKey });
    await primary.pointAfter({ a: '2' });
    await expect(takeOverFrom(primary.db.admin, takeover)).rejects.toMatchObject({
      reason: 'sign-key-needed',
    });
    expect(await takeOverFrom(primary.db.admin, { ...takeover, signKey })).toMatchObject({ changed: true });
    standby.archive({ to: primary.store, signKey });
    await sites.until(() => standby.marker?.role === 'demoted');
  }));

test('a takeover warns that it cannot see a later promotion, and fences it after its first backup', () =>
  withPair(async ({ sites, primary, standby, archiver: first }) => {
    const [shared, onWarning] = [primary.store, vi.fn()];
    standby.store = shared;
    await primary.demote();
    await standby.promote(primary);
    const archiver = standby.archive();
    await sites.until(() => standby.backups.length > 0);
    primary.follow(standby, { resync: {} });
    await primary.reach(await standby.pointAfter({ a: '2' }));
    await standby.demote();
    await primary.promote(standby);
    await archiver.stop();
    const point = await primary.pointAfter({ a: '3' });
    standby.follow(primary, { resync: {} });
    await standby.reach(point);
    await first.stop();
    await standby.promoteUnfenced(primary);

    const takeover = { ...primary.source, replaces: standby.db.clusterId, force: true, onWarning };
    await takeOverFrom(primary.db.admin, takeover);
    expect(onWarning).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('it is not fenced'));
    const backups = standby.backups.length;
    standby.archive();
    await sites.until(() => standby.backups.length > backups);
    await takeOverFrom(primary.db.admin, { ...takeover, id: primary.marker?.point?.id });
    await sites.until(() => standby.marker?.role === 'demoted');
    expect(onWarning.mock.calls.slice(1)).toEqual([[expect.stringContaining('omits later writes')]]);
  }));

test.for([true, false])('an interrupted promotion checks for a later undo (reopened: %s)', (isReopened) =>
  withPair(async ({ primary, standby }) => {
    await primary.demote();
    for (let step = 1; standby.marker?.role !== 'opening'; step++) {
      await standby.killedAt(step, ({ admin }) => promoteStandby(admin, primary.source));
      expect(standby.marker?.role).not.toBe('primary');
    }
    if (!isReopened) {
      await expect(standby.promote(primary, { from: memoryStore() })).rejects.toThrow('check the location');
      expect(await standby.promote(primary)).toMatchObject({ isLossless: true });
      return;
    }
    await undoDemotion(primary.db.admin, { to: primary.store, force: true });
    await primary.pointAfter({ a: 'later' });
    expect(await standby.plan(primary)).toMatchObject({ state: 'committed', isLossless: false });
    await primary.demote();
    await expect(standby.promote(primary)).rejects.toMatchObject({ reason: 'loss-not-accepted' });
    await undoDemotion(primary.db.admin, { to: primary.store });
    expect(await primary.values()).toEqual({ a: 'later' });
    expect(await standby.promote(primary, { acceptLoss: true })).toMatchObject({ isLossless: false });
  }),
);

async function interruptPromotion(primary: Site, standby: Site, role: string): Promise<void> {
  await primary.demote();
  for (let step = 1; standby.marker?.role !== role; step++)
    await standby.killedAt(step, ({ admin }) => promoteStandby(admin, primary.source));
}

test.for([true, false])('a promotion is unfinished until its role is recorded (reopened: %s)', (isReopened) =>
  withPair(async ({ primary, standby }) => {
    await interruptPromotion(primary, standby, 'opening');
    const recordRole = vi
      .spyOn(StandbyCluster.prototype, 'recordRole')
      .mockRejectedValueOnce(new Error('killed'));
    await expect(standby.promote(primary)).rejects.toThrow('killed');
    recordRole.mockRestore();
    expect(standby.marker?.role).toBe('primary');
    if (isReopened) {
      await undoDemotion(primary.db.admin, { to: primary.store, force: true });
      await primary.pointAfter({ a: 'later' });
      await primary.demote();
      await expect(standby.promote(primary)).rejects.toMatchObject({ reason: 'loss-not-accepted' });
    }
    expect(await standby.promote(primary, { acceptLoss: isReopened })).toMatchObject({
      changed: true,
      isLossless: !isReopened,
    });
  }),
);

test('an interrupted promotion finds later writes after an undo without a record', () =>
  withPair(async ({ primary, standby }) => {
    await interruptPromotion(primary, standby, 'opening');
    await undoDemotion(primary.db.admin, { to: memoryStore(), force: true });
    await primary.pointAfter({ a: 'later' });
    await expect(standby.promote(primary)).rejects.toThrow('has later writes');
  }));

test('an interrupted promotion is not finished after another cluster has replaced this one', () =>
  withPair(async ({ primary, standby }) => {
    await interruptPromotion(primary, standby, 'opening');
    const takeover = await planTakeover({
      store: primary.store,
      sourceId: primary.db.clusterId,
      successorId: 'f'.repeat(32),
      force: true,
      wallMs: () => 0,
      sleep: async () => {},
    });
    await takeover.record(undefined);
    await expect(standby.promote(primary, { acceptLoss: true })).rejects.toThrow('which is this cluster');
    // With a key, the unsigned record proves nothing.
    const unverified = {
      acceptLoss: true,
      verifyKey: generateKeyPairSync('ml-dsa-65')
        .publicKey.export({ type: 'spki', format: 'pem' })
        .toString(),
    };
    await expect(standby.promote(primary, unverified)).rejects.toMatchObject({
      reason: 'succession-unknown',
    });
    expect(standby.marker?.role).toBe('opening');
  }));

test('a repeated promotion checks its takeover before it opens', () =>
  withPair(async ({ primary, standby, archiver }) => {
    await archiver.stop();
    primary.archive({ heartbeat: 1_000 });
    await interruptPromotion(primary, standby, 'opening');
    await undoDemotion(primary.db.admin, { to: primary.store, force: true });
    await primary.pointAfter({ a: 'later' });
    const options = { acceptLoss: true, takeOver: true, onWarning: vi.fn() };
    await expect(standby.promote(primary, options)).rejects.toMatchObject({ reason: 'primary-running' });
    expect(standby.marker?.role).toBe('opening');
    const forced = { ...options, force: true };
    await expect(standby.promote(primary, forced)).rejects.toMatchObject({ reason: 'avoidable-loss' });
    expect(await standby.promote(primary, { ...forced, id: standby.marker?.point?.id })).toMatchObject({
      formerClusterId: primary.db.clusterId,
    });
    expect(options.onWarning).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('omits later writes'));
  }));

test('a planned switch does not finish an abandoned promotion that accepted a loss', () =>
  withPair(async ({ primary, standby }) => {
    for (let step = 1; standby.marker?.role !== 'opening'; step++) {
      await standby.killedAt(step, ({ admin }) =>
        promoteStandby(admin, { ...primary.source, acceptLoss: true }),
      );
      expect(standby.marker?.role).not.toBe('primary');
    }
    await primary.pointAfter({ a: 'later' });
    await primary.demote();
    await expect(standby.promote(primary)).rejects.toMatchObject({ reason: 'loss-not-accepted' });
  }));
