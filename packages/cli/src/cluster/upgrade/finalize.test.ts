import type { UpgradeStatus } from '@flotilla/client';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { finalizeUpgrade } from './finalize.ts';
import { upgradeLines } from './text.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function statusOf(pendingGroups: readonly number[]): UpgradeStatus {
  const state = pendingGroups.length > 0 ? 'finalizing' : 'finalized';
  return { state, format: 2, targetFormat: 2, stores: [], groups: 3, pendingGroups, blockers: [] };
}

/** Finalizes a cluster that reports these pending groups, and repeats the last report. */
async function finalize(...polls: (readonly number[])[]): Promise<{ result: unknown; progress: string[] }> {
  const progress: string[] = [];
  const admin = {
    finalizeUpgrade: async () => ({ configNumber: 5, changed: true, message: '', plan: undefined }),
    upgradeStatus: async () => statusOf((polls.length > 1 ? polls.shift() : polls[0]) ?? []),
  };
  const result = finalizeUpgrade(admin, (text) => progress.push(text)).catch((error: unknown) => error);
  await vi.runAllTimersAsync();
  return { result: await result, progress };
}

test('progress is reported once for each change until all groups have switched', async () => {
  const { result, progress } = await finalize([1, 3], [1, 3], [3], []);
  expect(result).toMatchObject({ state: 'finalized' });
  expect(progress.slice(1)).toEqual([
    expect.stringContaining('1 of 3 groups'),
    expect.stringContaining('2 of 3 groups'),
  ]);
});

test('a group that never switches ends the wait and is named', async () => {
  const { result } = await finalize([3]);
  expect(result).toMatchObject({ exitCode: 3, message: expect.stringContaining('waiting for group 3') });
});

test('finalization fails if an outdated store accepted the request', async () => {
  const stores = [{ storeId: 's3', state: 'outdated', formatMax: 2, storageFormat: 2 }] as const;
  const admin = {
    finalizeUpgrade: async () => ({ configNumber: 5, changed: false, message: '', plan: undefined }),
    upgradeStatus: async () => ({
      ...statusOf([]),
      state: 'blocked' as const,
      stores,
      blockers: ['upgrade s3'],
    }),
  };
  await expect(finalizeUpgrade(admin, () => {})).rejects.toMatchObject({
    exitCode: 1,
    message: 'cannot finalize the upgrade: upgrade s3',
  });
});

test('the status of an interrupted finalization says that rollback has ended', () => {
  const text = (storageFormat: number): string => {
    const stores = [{ storeId: 's1', state: 'upgraded', formatMax: 2, storageFormat }] as const;
    return upgradeLines({ ...statusOf([1]), state: 'ready', format: 1, stores }).join('\n');
  };
  expect(text(1)).not.toContain('rollback');
  expect(text(2)).toContain('rollback is no longer possible');
});
