import { join } from 'node:path';
import { connect, type Db } from '@flotilla/client';
import { reportDirectory } from '@flotilla/server/recovery';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { removeDirectories, temporaryDirectory } from '../support/process/resources.ts';
import { settled } from '../support/process/shards.ts';
import { until } from '../support/process/waits.ts';
import { describeRecords } from './fixture/fixture.ts';
import { expectMigrated, Stores, setClock } from './fixture/stores.ts';
import {
  describeEvents,
  SHOP_PREFIX,
  TOKENS,
  UNFINISHED_SINCE,
  type Unfinished,
} from './fixture/unfinished.ts';
import { readExpected, unpackFiles } from './recorded-files.ts';
import { testedReleases } from './releases.ts';

let data: string;
let expected: Unfinished;

async function withCluster(work: (db: Db, endpoints: string) => Promise<void>): Promise<void> {
  await using stores = new Stores();
  const { node, address } = await stores.start({ id: 's1', data: join(data, 's1') });
  await stores.start({ id: 's2', data: join(data, 's2'), join: address });
  expect(node.clusterId).toBe(expected.clusterId);
  await using db = await connect({ endpoints: address, token: TOKENS.root, timeoutMs: 30_000 });
  await work(db, address);
}

async function expectIntact(db: Db, endpoints: string): Promise<void> {
  const { committed, locked, records, watch, auth } = expected;
  const isCommitted = (text: string): boolean => Object.keys(committed).some((key) => text.startsWith(key));
  const values = await db.getMany([...locked, ...Object.keys(committed)]);
  expect(Object.fromEntries(values.flatMap((each) => (each ? [[each.key, each.text()]] : [])))).toEqual(
    committed,
  );
  const others = Object.entries(await describeRecords(db)).filter(([key]) => !isCommitted(key));
  expect(Object.fromEntries(others)).toEqual(records);

  await using shop = await connect({ endpoints, token: TOKENS.shop });
  const count = watch.events.length + Object.keys(committed).length;
  const events = await describeEvents(shop, watch.cursor, ({ length }) => length === count);
  expect(events.filter((event) => !isCommitted(event))).toEqual(watch.events);

  expect(await db.admin.auth.list()).toMatchObject(auth);
  await expect(shop.get('other')).rejects.toMatchObject({ code: 'FLOTILLA_PERMISSION_DENIED' });
}

async function completeDoubling(db: Db): Promise<void> {
  const { shards, extensions } = await db.admin.config();
  expect(extensions?.doubling?.pending).toEqual([1, 2]);
  await db.admin.policy({ moveBytesPerSecond: 0 });
  await until('the doubling', async () => (await db.admin.config()).shards[2 * shards.length - 1]);
}

/** No lock is left, the feeds record new writes, and the new shards can move. */
async function expectUsable(db: Db): Promise<void> {
  const { owner = 0 } = (await db.admin.config()).shards[0] ?? {};
  await db.admin.move(0, 3 - owner);
  await settled(db);
  const key = `${SHOP_PREFIX}new`;
  await db.atomic({
    writes: [key, ...expected.locked].map((each) => ({ type: 'put', key: each, value: 'new' })),
  });
  await describeEvents(db, expected.watch.cursor, (events) => events.some((event) => event.startsWith(key)));
}

describe.each(testedReleases(UNFINISHED_SINCE))(
  'a cluster that %s left during transactions and a doubling',
  (release) => {
    beforeEach(() => {
      data = temporaryDirectory();
      unpackFiles(release, 'unfinished', data);
      expected = readExpected(release, 'unfinished');
      setClock(expected.killedAtMs + 60_000);
    });

    afterEach(() => {
      vi.restoreAllMocks();
      removeDirectories();
    });

    test('has open intents, and both split and unsplit shards', async () => {
      const reports = [await reportDirectory(join(data, 's1')), await reportDirectory(join(data, 's2'))];
      const groups = reports.flatMap(({ replicas }) => replicas).filter(({ group }) => group.gid > 0);
      const shards = [{ depth: 1 }, { depth: 0, isSplitting: true }, { depth: 1 }];
      expect(groups.map(({ content }) => content)).toMatchObject([
        { intents: 1, shards },
        { intents: 2, shards },
      ]);
    });

    test('keeps its records, users and watch cursors, finishes its work, and is intact after a restart', async () => {
      await withCluster(async (db, endpoints) => {
        await expectIntact(db, endpoints);
        await completeDoubling(db);
        await expectIntact(db, endpoints);
      });
      await withCluster(async (db, endpoints) => {
        await expectIntact(db, endpoints);
        await expectUsable(db);
        await expectMigrated(db);
      });
    });
  },
);
