import { listRestorePoints } from '@flotilla/client';
import { backupIds, periodsOf, readModel } from '@flotilla/client/internal/timelines';
import { afterEach, expect, test, vi } from 'vitest';
import { heartbeatOf } from '../../../packages/client/src/admin/backup/points/heartbeat.ts';
import { ArchiverRig, EVERY_MS } from '../../support/store/archiver-rig.ts';
import { choose, memoryDestination, prune } from '../../support/store/choose-source.ts';

// These tests run whole clusters, which is slow on a busy machine.
vi.setConfig({ testTimeout: 60_000 });
afterEach(() => vi.restoreAllMocks());

test('an idle cluster gets a point in each period, and full backups whose chains overlap', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  const store = memoryDestination(rig.files);
  let [old, current] = ['', ''];
  await rig.run(async () => {
    await rig.db.put('a', '1');
    rig.follow({ heartbeat: 4_600, fullEvery: 18_000 });
    old = await rig.next('created');
    current = await rig.next('created');
    await rig.sleep(6_000);
  });
  const times = (await listRestorePoints(store, old)).map(({ time }) => time);
  const seconds = times.slice(1).map((time, at) => Math.round((time - (times[at] as number)) / 1_000));
  expect(seconds).toEqual([5, 5, 5, 5]);
  expect((await listRestorePoints(store, current))[0]?.time).toBe(times.at(-1));
  expect(heartbeatOf(await store.files(current))).toBe(5_000);
  const { timelines } = await readModel(store);
  expect(timelines.flatMap(({ chains }) => periodsOf(chains))).toHaveLength(1);
  expect(await prune(store)).toEqual([old]);
  expect(await backupIds(store)).toEqual([current]);
  expect(await rig.valuesAt((await choose(store, {})).id)).toEqual({ a: '1' });
});

test('the files state the period of the latest archiver, and record only its changes', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  await rig.run(async () => {
    rig.follow();
    const backupId = await rig.next('created');
    for (const heartbeat of [undefined, 86_400_000, EVERY_MS, EVERY_MS, undefined]) {
      rig.follow({ heartbeat });
      await rig.sleep(2 * EVERY_MS);
      expect(heartbeatOf(await rig.store.files(backupId))).toBe(heartbeat);
    }
  });
  expect([...rig.files.keys()].filter((name) => name.includes('/heartbeat-'))).toHaveLength(3);
});

test('a period below the interval or above a day is refused', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  for (const heartbeat of [0, EVERY_MS - 1, 86_400_001, Number.NaN])
    await expect(rig.follow({ heartbeat }).ended).rejects.toThrow('the heartbeat period must be from');
});
