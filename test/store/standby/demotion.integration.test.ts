import type { ArchiveStore } from '@flotilla/client';
import { demoteCluster, undoDemotion } from '@flotilla/client/internal/standby';
import { afterEach, expect, test, vi } from 'vitest';
import { memoryStore } from '../../support/store/memory-backup-store.ts';
import { withPair } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

function readOnly(store: ArchiveStore): ArchiveStore {
  const deny = (): Promise<never> => Promise.reject(new Error('access denied'));
  return { ...store, write: deny, delete: deny };
}

test('a promotion warns if the destination cannot record it', () =>
  withPair(async ({ primary, standby }) => {
    const onWarning = vi.fn();
    await primary.demote();
    await standby.promote(primary, { from: readOnly(primary.store), onWarning });
    expect(onWarning.mock.calls).toEqual([[expect.stringContaining('access denied')]]);
    expect(await standby.values()).toEqual({ a: '1' });
  }));

test('a forced undo warns whenever it cannot add its record', () =>
  withPair(async ({ primary, standby }) => {
    for (const to of [readOnly(primary.store), memoryStore(), primary.store]) {
      const onWarning = vi.fn();
      const remains = to !== primary.store;
      await primary.demote();
      await undoDemotion(primary.db.admin, { to, force: true, onWarning });
      expect(await standby.plan(primary)).toMatchObject({ isLossless: remains });
      expect(onWarning).toHaveBeenCalledTimes(Number(remains));
    }
  }));

test('a promotion that cannot read the points of a demoted primary does not advise a demotion', () =>
  withPair(async ({ primary, standby }) => {
    await primary.demote();
    await expect(standby.promote(primary, { from: memoryStore() })).rejects.toThrow(
      'first make the later points readable (missing-point)',
    );
  }));

test('a standby does not report a lossless promotion after another has taken over', () =>
  withPair(async ({ sites, primary, standby }) => {
    const { point } = await primary.demote();
    await standby.promote(primary);
    const late = sites.add();
    late.follow(primary);
    await late.reach(point.id);
    const successorClusterId = standby.db.clusterId;
    expect(await late.plan(primary)).toMatchObject({ isLossless: false, successorClusterId });
    await expect(late.promote(primary)).rejects.toThrow(`${successorClusterId} has already taken over`);
    expect(await late.promote(primary, { acceptLoss: true })).toMatchObject({ isLossless: false });
    expect(await late.values()).toEqual({ a: '1' });
  }));

test('a promotion is not lossless if it cannot read whether another standby has taken over', () =>
  withPair(async ({ primary, standby }) => {
    await primary.demote();
    const files: ArchiveStore['files'] = (directory, range) => {
      if (directory === 'succession') throw new Error('timed out');
      return primary.store.files(directory, range);
    };
    const from = { ...primary.store, files };
    await expect(standby.promote(primary, { from })).rejects.toMatchObject({ reason: 'loss-not-accepted' });
    expect(await standby.promote(primary)).toMatchObject({ isLossless: true });
  }));

test('the record that a killed demotion adds after an undo proves nothing', () =>
  withPair(async ({ primary, standby, archiver }) => {
    const { store: to, db } = primary;
    const write: ArchiveStore['write'] = async (name, data) => {
      if (!name.includes('-demotion-')) return to.write(name, data);
      await undoDemotion(db.admin, { to });
      await to.write(name, data);
      throw new Error('killed');
    };
    await expect(demoteCluster(db.admin, { to: { ...to, write } })).rejects.toThrow('killed');
    await archiver.stop();
    await db.put('a', '2');
    expect(await standby.plan(primary)).toMatchObject({
      isLossless: false,
      finding: expect.stringContaining('conflict'),
    });
    expect(await undoDemotion(db.admin, { to })).toEqual({ changed: false });
    expect(await standby.plan(primary)).toMatchObject({ isLossless: false, finding: undefined });
  }));

test.for(['an undo', 'a failed demotion', 'a later point'])(
  'the record that a forced undo has left does not count after %s',
  (event) =>
    withPair(async ({ primary, standby, archiver }) => {
      const { store: to, db } = primary;
      await primary.demote();
      await undoDemotion(db.admin, { to: readOnly(to), force: true });
      if (event === 'a later point') await primary.pointAfter({ a: '2' });
      await archiver.stop();
      await db.put('a', '3');
      if (event === 'an undo') await undoDemotion(db.admin, { to, force: true });
      if (event === 'a failed demotion')
        await expect(demoteCluster(db.admin, { to, wait: 1_000 })).rejects.toThrow('check the archiver');
      expect(await standby.plan(primary)).toMatchObject({ isLossless: false });
    }),
);

test('a demotion leaves the cluster open if the destination is read-only', () =>
  withPair(async ({ primary }) => {
    const to = readOnly(primary.store);
    await expect(demoteCluster(primary.db.admin, { to })).rejects.toThrow('access denied');
    expect(await primary.values()).toEqual({ a: '1' });
  }));

test('a repeated undo reports a promotion that followed a forced one', () =>
  withPair(async ({ primary, standby }) => {
    const { store: to, db } = primary;
    const onWarning = vi.fn();
    await primary.demote();
    await undoDemotion(db.admin, { to: readOnly(to), force: true });
    await standby.promote(primary);
    await expect(undoDemotion(db.admin, { to })).rejects.toThrow('stop this one, which is open');
    await undoDemotion(db.admin, { to, force: true, onWarning });
    expect(onWarning.mock.calls).toEqual([
      [expect.stringContaining('both would accept writes')],
      [expect.stringContaining('told to connect again')],
    ]);
    expect(await undoDemotion(db.admin, { to })).toEqual({ changed: false });
  }));
