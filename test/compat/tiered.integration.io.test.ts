import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Db } from '@flotilla/client';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { S3Mock } from '../../packages/cli/src/testing/s3-mock.ts';
import { metricsOf } from '../../tools/bench/lib/vitals.ts';
import { workingTree } from '../support/process/checkout.ts';
import { removeDirectories, temporaryDirectory } from '../support/process/resources.ts';
import { until } from '../support/process/waits.ts';
import { describeRecords } from './fixture/fixture.ts';
import { expectMigrated, Stores, setClock } from './fixture/stores.ts';
import {
  ARCHIVE_PREFIX,
  acquireAs,
  coldBytesOf,
  describeHistory,
  fingerprintsOf,
  TIERED_SINCE,
  type Tiered,
  WAITERS,
} from './fixture/tiered.ts';
import { readExpected, unpackFiles } from './recorded-files.ts';
import { testedReleases } from './releases.ts';

/** Longer than the default retention of watch events, and shorter than the recorded one. */
const LATER_MS = 7_200_000;

let data: string;
let expected: Tiered;
let bucket: S3Mock;

async function withCluster(work: (db: Db, address: string) => Promise<void>): Promise<void> {
  await using stores = new Stores();
  const { address } = await stores.launch({ id: 's1', data: join(data, 's1') });
  await stores.start({ id: 's2', data: join(data, 's2'), join: address });
  await using db = await connect({ endpoints: address, timeoutMs: 30_000 });
  await work(db, address);
}

function run(address: string, ...args: string[]): Promise<string> {
  return workingTree.output([...args, '--endpoints', address]);
}

async function expectValuesAndHistory(db: Db): Promise<void> {
  const { records, watch } = expected;
  expect(await describeRecords(db)).toEqual(records);
  expect(await describeHistory(db, watch.cursor, watch.events.length)).toEqual(watch.events);
}

/** The stores sign with their recorded keys, and accept each other's statements. */
async function expectEvidence(db: Db, address: string): Promise<void> {
  await until('a verified statement', async () => {
    const sumOf = await metricsOf({ address });
    return sumOf('flotilla_evidence_batches_verified_total') > 0 || undefined;
  });
  expect(await fingerprintsOf(db)).toEqual(expected.fingerprints);
  const { isOn, proofs, suspicions } = await db.admin.evidence();
  // A store that has just started may be late with its statements.
  expect([isOn, proofs, suspicions.filter(({ kind }) => kind !== 'withheld')]).toEqual([true, [], []]);
}

describe.each(testedReleases(TIERED_SINCE))('a cluster with tiered storage that %s left', (release) => {
  beforeEach(async () => {
    data = temporaryDirectory();
    unpackFiles(release, 'tiered', data);
    expected = readExpected(release, 'tiered');
    bucket = new S3Mock();
    for (const [name, value] of Object.entries(await bucket.start())) vi.stubEnv(name, value);
    const objects = temporaryDirectory();
    for (const name of unpackFiles(release, 'bucket', objects))
      bucket.objects.set(name, readFileSync(join(objects, name)));
  });

  afterEach(() => {
    bucket.close();
    vi.unstubAllEnvs();
    vi.restoreAllMocks();
    removeDirectories();
  });

  test('grants a lock to its waiters in their order of arrival', async () => {
    setClock(expected.killedAtMs);
    await withCluster(async (db) => {
      let { key, token } = expected.lock;
      for (const [at, waiter] of WAITERS.entries()) {
        await db.delete(key, { ifVersion: token });
        for (const later of WAITERS.slice(at + 1).reverse())
          expect(await acquireAs(db, key, later), `waiter ${later} before ${waiter}`).toBeUndefined();
        const granted = (await acquireAs(db, key, waiter)) ?? 0;
        expect(granted).toBeGreaterThan(token);
        token = granted;
      }
    });
  });

  test('keeps its cold values, watch history and evidence through a collection and a recall', async () => {
    setClock(expected.killedAtMs + LATER_MS);
    await withCluster(async (db, address) => {
      await expectValuesAndHistory(db);
      expect(await coldBytesOf(db)).toBe(expected.coldBytes);
      await expectEvidence(db, address);
      await expectMigrated(db);
      await run(address, 'tier', 'run', '--wait');
    });
    // The restart empties the cache of cold values.
    await withCluster(async (db, address) => {
      await expectValuesAndHistory(db);
      await run(address, 'verify', '--cold');
      await db.admin.tierRecall(ARCHIVE_PREFIX);
      await until('the recall', async () => (await coldBytesOf(db)) === 0 || undefined);
      await expectValuesAndHistory(db);
      await expectEvidence(db, address);
    });
  });
});
