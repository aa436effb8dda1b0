import { must } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { removeDirectories, temporaryDirectory } from '../support/process/resources.ts';
import { settled } from '../support/process/shards.ts';
import { describeRecords } from './fixture/fixture.ts';
import { openCluster } from './fixture/opened-cluster.ts';
import {
  describeShards,
  PLACED_PREFIX,
  PLACED_SINCE,
  type Placed,
  WATCHED_PREFIX,
} from './fixture/placed.ts';
import { LAYOUTS, REGION } from './fixture/recorded-cluster.ts';
import { setClock } from './fixture/stores.ts';
import { readExpected, unpacked } from './recorded-files.ts';
import { compareVersions, testedReleases } from './releases.ts';

afterEach(() => {
  vi.restoreAllMocks();
  removeDirectories();
});

/** A scan visits every shard, so only reads of single keys test their routing. */
async function expectRecords(db: Db, records: Placed['records']): Promise<void> {
  expect(await describeRecords(db)).toEqual(records);
  const keys = Object.keys(records);
  expect((await db.getMany(keys)).map((record) => record?.text())).toEqual(keys);
}

async function expectHistory(db: Db, { cursor, keys }: Placed['watch']): Promise<void> {
  const seen: string[] = [];
  for await (const { key } of db.watch({ prefix: WATCHED_PREFIX, cursor }))
    if (seen.push(key) === keys.length) break;
  expect(seen.sort()).toEqual(keys);
}

const recordings = testedReleases(PLACED_SINCE).flatMap((release) =>
  LAYOUTS.map((layout) => [layout, release] as const),
);

describe.each(recordings)('a %s cluster with a placed prefix that %s left', (layout, release) => {
  const part = `placed-${layout}`;
  const { killedAtMs, shards, placedShards, watch, records } = readExpected<Placed>(release, part);

  beforeEach(() => setClock(killedAtMs + 10_000));

  test('keeps its shards, records, watch history and rule, and splits again', async () => {
    await using cluster = await openCluster(unpacked(release, `${part}/store`));
    const { db } = cluster;
    await expectRecords(db, records);
    expect(await describeShards(db)).toEqual(shards);
    await expectHistory(db, watch);
    const { prefixes } = await db.admin.placedPrefixes();
    expect(prefixes).toMatchObject([
      { prefix: PLACED_PREFIX, regions: [REGION], shards: placedShards, groups: [2] },
    ]);
    expect(prefixes[0]?.coversLocks === true).toBe(
      layout === 'range' && compareVersions(release, '0.7.0') >= 0,
    );

    await expect(db.admin.move(must(placedShards[0], 'a placed shard'), 1)).rejects.toThrow(/prefix/);
    if (layout === 'range') await db.admin.splitAt(`${WATCHED_PREFIX}t`);
    else await cluster.output('shards', 'double', `--from=${shards.length}`);
    expect((await settled(db, 120_000)).shards.length).toBeGreaterThan(shards.length);
    await expectRecords(db, records);
    await cluster.output('verify');
  });

  test('its last restore point asks for the rule, and restores the shards and records', async () => {
    const settings = layout === 'range' ? { layout } : { shards: `${shards.length}` };
    await using cluster = await openCluster(temporaryDirectory(), { bootstrap: 's1', ...settings });
    const { db } = cluster;
    await db.admin.join({ 1: ['s1'] });
    await settled(db);
    const restore = ['restore', unpacked(release, `${part}/destination`)];
    expect(await cluster.run(...restore)).toMatchObject({
      code: 1,
      err: expect.stringContaining(PLACED_PREFIX),
    });
    await db.admin.setPlacement(1, { regions: [REGION] });
    await cluster.output('placement', `--prefix=${PLACED_PREFIX}`, `--regions=${REGION}`);
    await cluster.output(...restore);
    await expectRecords(db, records);
    expect(await describeShards(db)).toEqual(shards);
  });
});
