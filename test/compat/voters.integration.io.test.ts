import { join } from 'node:path';
import { connect, type Db } from '@flotilla/client';
import { afterEach, expect, test, vi } from 'vitest';
import { removeDirectories } from '../support/process/resources.ts';
import { settled } from '../support/process/shards.ts';
import { until } from '../support/process/waits.ts';
import { describeRecords } from './fixture/fixture.ts';
import { expectMigrated, Stores, setClock, untilMigrated } from './fixture/stores.ts';
import { describeEvents } from './fixture/unfinished.ts';
import { LOAD_PREFIX, SCENES, type Scene, SPLIT_KEY, VOTERS, type Voters } from './fixture/voters.ts';
import { readExpected, unpacked } from './recorded-files.ts';
import { testedReleases } from './releases.ts';

const TIMEOUT_MS = 60_000;

afterEach(() => {
  vi.restoreAllMocks();
  removeDirectories();
});

async function expectIntact(db: Db, { records, writers, watch }: Voters): Promise<void> {
  for (const { keys, acknowledged } of writers) {
    const counts = new Set((await db.getMany(keys)).map((record) => Number(record?.text())));
    expect([[acknowledged], [acknowledged + 1]], `${keys}`).toContainEqual([...counts]);
  }
  const others = Object.entries(await describeRecords(db)).filter(([key]) => !key.startsWith(LOAD_PREFIX));
  expect(Object.fromEntries(others)).toEqual(records);
  if (watch === undefined) return;
  const events = await describeEvents(db, watch.cursor, ({ length }) => length === watch.events.length);
  expect(events).toEqual(watch.events);
}

async function finishOpenWork(db: Db, open: Scene['open']): Promise<void> {
  await db.admin.policy({ moveBytesPerSecond: 0 });
  // A migration has resumed them already. A cluster that needed none leaves that to the operator.
  for (const [shard, { intent }] of (await db.admin.config()).shards.entries())
    if (intent?.paused) await db.admin.resume({ moveId: intent.moveId, shard });
  const hasEnded = async (): Promise<boolean> => {
    const { groups, extensions } = await settled(db, TIMEOUT_MS);
    return extensions?.split === undefined && groups.every(({ change }) => change === undefined);
  };
  await until('the open work', hasEnded, TIMEOUT_MS);
  const { groups } = await db.admin.config();
  expect(groups.map(({ replicas }) => replicas.map(({ storeId }) => storeId))).toEqual(
    open === 'leave' ? [['s1', 's3', 's4']] : [VOTERS, VOTERS],
  );
  const boundaries = (await db.admin.shards()).map(({ from = [] }) => Buffer.from(from).toString());
  expect(boundaries.includes(SPLIT_KEY)).toBe(open === 'split');
}

const recordings = SCENES.flatMap((scene) =>
  (scene.createdBy === undefined ? testedReleases(scene.release) : [scene.release]).map(
    (release) => [scene.part, release, scene.open] as const,
  ),
);

test.each(recordings)(
  '%s of %s: two voters serve, and the third reaches their digests through the log',
  async (part, release, open) => {
    const expected = readExpected<Voters>(release, part);
    setClock(expected.killedAtMs + 10_000);
    const data = unpacked(release, part);
    await using stores = new Stores();
    const first = await stores.open({ id: 's1', data: join(data, 's1') });
    const { address } = first;
    const launch = (id: string) => stores.launch({ id, data: join(data, id), join: address });
    await launch('s2');
    await untilMigrated(first);
    await using db = await connect({
      endpoints: address,
      clusterId: expected.clusterId,
      timeout: TIMEOUT_MS,
    });
    await expectIntact(db, expected);
    expect((await db.admin.config()).policy).toEqual(expected.policy);

    const behind = await launch('s3');
    if (open === 'leave') await launch('s4');
    await finishOpenWork(db, open);
    await expectMigrated(db);
    // A snapshot would have copied the release's results instead of computing them.
    expect(behind.node.stats().host.snapshotsInstalled).toBe(0);
    await expectIntact(db, expected);
  },
);
