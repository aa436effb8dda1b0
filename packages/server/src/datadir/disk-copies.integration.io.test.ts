// @module-tag release
import { cpSync, mkdtempSync, readFileSync, renameSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { must } from '@flotilla/base';
import { connect } from '@flotilla/client';
import { readLineage } from '@flotilla/wire';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { loadConfig } from '../config/load.ts';
import { type RunningStore, startStore } from '../start-store.ts';
import { decodeChecksummed } from './checksummed.ts';

const IDS = ['s1', 's2', 's3'];
const WAIT = { timeout: 20_000 };
const TEST_MS = 60_000;

let root: string;
let events: string[];
const stores = new Map<string, RunningStore>();
const store = (id: string): RunningStore => must(stores.get(id), id);

/** Every start uses a new port. */
async function start(...ids: string[]): Promise<void> {
  for (const id of ids) {
    const seeds = [...stores.values()].map(({ address }) => address).join();
    const flags = {
      id,
      data: join(root, id),
      listen: '127.0.0.1:0',
      bootstrap: IDS.join(),
      join: seeds,
      shards: '4',
    };
    const { config } = loadConfig({ flags, environment: {}, file: undefined });
    const log = { log: (_level: string, event: string) => events.push(`${id} ${event}`) };
    stores.set(id, await startStore(config, { log, onFatal: (reason) => expect.unreachable(reason) }));
  }
}

async function stop(...ids: string[]): Promise<void> {
  for (const id of ids) {
    await store(id).stopNow();
    stores.delete(id);
  }
}

async function allReady(): Promise<void> {
  await expect
    .poll(() => [...stores.values()].flatMap(({ node }) => node.readiness().reasons), WAIT)
    .toEqual([]);
}

async function read(): Promise<string | undefined> {
  await using db = await connect(store('s1').address);
  return (await db.get('key'))?.text();
}

async function expectS3Refused(): Promise<void> {
  const readyz = async (): Promise<string> => (await fetch(`http://${store('s3').address}/readyz`)).text();
  await expect.poll(readyz, WAIT).toMatch(/rolled-back or cloned.*empty data directory/);
  expect(events).toContain('s3 data-directory-outdated');
}

/** A store can be ready before it has saved and announced its start. */
async function peersRecordS3(startNumber: number): Promise<void> {
  const recordedBy = (id: string): number | undefined => {
    const { peers } = decodeChecksummed(readFileSync(join(root, id, 'lineage')), 1, readLineage);
    return peers.find(({ storeId }) => storeId === 's3')?.recorded?.start;
  };
  await expect.poll(() => ['s1', 's2'].map(recordedBy), WAIT).toEqual([startNumber, startNumber]);
}

/** Leaves s3 stopped, on a copy that lacks an acknowledged write. */
async function rollBackS3(): Promise<void> {
  await stop('s3');
  cpSync(join(root, 's3'), join(root, 'copy'), { recursive: true });
  await start('s3');
  await using db = await connect(store('s1').address);
  await db.put('key', 'new');
  await peersRecordS3(2);
  await stop('s3');
  rmSync(join(root, 's3'), { recursive: true });
  renameSync(join(root, 'copy'), join(root, 's3'));
}

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'flotilla-copies-'));
  events = [];
  await start(...IDS);
  await allReady();
  await using db = await connect(store('s1').address);
  await db.admin.join({ 1: IDS });
  await db.put('key', 'old');
  await allReady();
  await peersRecordS3(1);
}, TEST_MS);

afterEach(async () => {
  await stop(...stores.keys());
  rmSync(root, { recursive: true });
});

test('a rolled-back store is refused, named once in status, and rejoins when wiped', {
  timeout: TEST_MS,
}, async () => {
  await rollBackS3();
  await start('s3');
  await expectS3Refused();
  expect(await read()).toBe('new');
  // The refused store must not be the one that answers.
  await using db = await connect(`${store('s3').address},${store('s1').address}`);
  const problems = async (): Promise<unknown[]> =>
    (await db.admin.status()).problems.filter(({ what }) => what.startsWith('store s3'));
  expect(await problems()).toMatchObject([
    { what: expect.stringContaining('rolled back'), next: expect.stringContaining('empty data directory') },
  ]);
  await stop('s3');
  rmSync(join(root, 's3'), { recursive: true });
  await start('s3');
  await allReady();
  await expect.poll(problems, WAIT).toEqual([]);
});

test('copies of different ages start once all lineage files are deleted', { timeout: TEST_MS }, async () => {
  await rollBackS3();
  await stop('s2', 's1');
  await start('s1', 's3');
  await expectS3Refused();
  await stop('s1', 's3');
  for (const id of IDS) rmSync(join(root, id, 'lineage'));
  await start('s1', 's3');
  await allReady();
  rmSync(join(root, 's2'), { recursive: true });
  await start('s2');
  await allReady();
  expect(await read()).toBe('new');
});

test('a corrupt lineage file is logged, and its store is refused', { timeout: TEST_MS }, async () => {
  await stop('s3');
  truncateSync(join(root, 's3', 'lineage'), 20);
  await start('s3');
  expect(events).toContain('s3 lineage-corrupt');
  await expectS3Refused();
});
