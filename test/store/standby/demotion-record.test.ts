import type { ArchiveStore } from '@flotilla/client';
import { undoDemotion } from '@flotilla/client/internal/standby';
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

test('a forced undo warns whenever it leaves the record of the demotion', () =>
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
