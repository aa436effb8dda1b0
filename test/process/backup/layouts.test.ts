// @module-tag release
import { connect } from '@flotilla/client';
import { afterEach, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { settled } from '../../support/process/shards.ts';

afterEach(async () => {
  await endAll();
  removeDirectories();
});

test('backups copy keys from one layout to the other', async () => {
  const [hashed, ranged] = await Promise.all([
    Cluster.bootstrap({ stores: 1, shards: 4 }),
    Cluster.bootstrap({ stores: 1, envOf: () => ({ FLOTILLA_LAYOUT: 'range' }) }),
  ]);
  await using hashDb = await connect({ endpoints: hashed.endpoints, timeoutMs: 60_000 });
  await using rangeDb = await connect({ endpoints: ranged.endpoints, timeoutMs: 60_000 });
  for (const db of [hashDb, rangeDb]) {
    await db.admin.join({ 1: ['s1'] });
    await settled(db);
  }
  const [hashDest, rangeDest] = [temporaryDirectory(), temporaryDirectory()];
  await hashDb.putMany({ a: '1', 'k/1': '1', 'k/2': '1', 'k/3': '1', z: '1' });
  await hashed.json(['backup', 'create', hashDest]);
  await rangeDb.admin.splitAt('k/2');
  await ranged.json(['restore', hashDest, '--prefix', '', '--all']);
  await ranged.json(['backup', 'create', rangeDest]);

  await rangeDb.admin.spread('k/', { shards: 2 });
  await rangeDb.delete('k/2');
  await rangeDb.put('k/4', '2');
  const created = await ranged.json(['backup', 'create', rangeDest, '--incremental']);
  expect(created.at(-1)).toMatchObject({ base: expect.any(String) });
  const dumped = await ranged.json(['dump', 'k/', '--from-backup', rangeDest]);
  expect(dumped.flatMap(({ key }) => key ?? []).sort()).toEqual(['k/1', 'k/3', 'k/4']);
  await rangeDb.delete('k/3');
  const plan = await ranged.json(['restore', rangeDest, '--prefix', 'k/', '--plan']);
  expect(plan.flatMap(({ key }) => key ?? [])).toEqual(['k/3']);
  await hashed.json(['restore', rangeDest, '--prefix', 'k/', '--to-prefix', 'copy/']);
  const copied = await Array.fromAsync(hashDb.scan({ prefix: 'copy/' }), ({ key }) => key);
  expect(copied).toEqual(['copy/1', 'copy/3', 'copy/4']);
});
