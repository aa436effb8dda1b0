import { cpSync, existsSync, globSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@flotilla/client';
import { afterAll, expect, test } from 'vitest';
import { type Dataset, openDataset, verifyDataset } from '../../compat/upgrade/dataset.ts';
import { Application, FLOTILLA } from '../../support/process/application.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { freePorts, removeDirectories } from '../../support/process/resources.ts';
import { endAll, type Running } from '../../support/process/running.ts';
import { testedTarballs } from '../../support/process/tarballs.ts';
import { pause, until } from '../../support/process/waits.ts';

// An installed cluster keeps every record through read errors on all stores, and beside a clone that has no retention.

const STORES = ['s1', 's2', 's3'];
const TIERING = ['--tier-interval', '2s', '--tier-upload-timeout', '10s', '--tier-retention', '0s'];
/** Those of one day, at the default interval. */
const COLLECTIONS = 24;
const READ_ERRORS_MS = 3_000;
const PHASE_TIMEOUT_MS = 300_000;

afterAll(async () => {
  await endAll();
  removeDirectories();
});

/** Each start uses new ports, so that a cluster and its clone never meet. */
async function start(application: Application, name: string, firstPort: number) {
  const cluster = await Cluster.bootstrap({
    binary: application.binary(),
    directory: join(application.directory, name),
    port: firstPort,
    shards: 16,
    args: TIERING,
    envOf: (id) => ({
      NODE_OPTIONS: `--import=${new URL('../../support/process/failing-merges.ts', import.meta.url)}`,
      FAILING_MERGES: `${name}.failing`,
      FAILED_READS: `${name}-${id}.failed`,
    }),
  });
  const { endpoints } = cluster;
  const words = (args: readonly string[]): string[] => [
    FLOTILLA,
    ...args,
    '--endpoints',
    endpoints.join(),
    '--timeout',
    '2m',
  ];
  return {
    endpoints,
    /** Rejects unless the command exits with 0. */
    run: (...args: string[]): Promise<string> => application.run(process.execPath, ...words(args)),
    begin: (...args: string[]): Running => application.start(process.execPath, words(args)),
    stop: (): Promise<void> => cluster.stop(),
    async metric(metric: string): Promise<number> {
      const pages = await Promise.all(
        endpoints.map(async (each) => (await fetch(`http://${each}/metrics`)).text()),
      );
      const lines = pages.join('\n').matchAll(new RegExp(`^flotilla_${metric} (.+)$`, 'gm'));
      return [...lines].reduce((sum, [, value]) => sum + Number(value), 0);
    },
  };
}

/** The values that are large enough to be offloaded: 9,622 of the Debian records. */
function coldHalf({ records }: Dataset): { count: number; bytes: number } {
  const sizes = [...records.values()]
    .map((value) => Buffer.byteLength(JSON.stringify(value)))
    .filter((size) => size >= 256);
  return { count: sizes.length, bytes: sizes.reduce((sum, size) => sum + size, 0) };
}

test('no record is lost to read errors or to a clone', { timeout: 4 * PHASE_TIMEOUT_MS }, async () => {
  const application = new Application();
  const pathOf = (name: string): string => join(application.directory, name);
  await application.install((await testedTarballs()).flotilla);
  const port = await freePorts(3 * STORES.length);
  const packages = openDataset();
  const cold = coldHalf(packages);
  expect(cold.count / packages.records.size).toBeCloseTo(0.5, 1);

  let cluster = await start(application, 'original', port);
  await cluster.run('join', '1', '2', '--wait');
  await cluster.run('load', packages.file);
  await cluster.run('tier', 'init', 'cold');
  await cluster.stop();
  cpSync(pathOf('original'), pathOf('clone'), { recursive: true });

  // The clone knows none of these objects.
  cluster = await start(application, 'original', port + STORES.length);
  await cluster.run('tier', 'set', '', '--after', '0s');
  expect(JSON.parse(await cluster.run('tier', 'run', '--wait', '--json')).coldBytes).toBe(cold.bytes);
  console.log(`${cold.count} of ${packages.records.size} records are cold`);
  const objectBytes = globSync(pathOf('cold/*/values/*')).reduce((sum, file) => sum + statSync(file).size, 0);
  expect(objectBytes, 'the compressed values').toBeGreaterThan(cold.bytes / 10);
  const clone = await start(application, 'clone', port + 2 * STORES.length);

  {
    await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 120_000 });
    await db.put('unmerged', 'value');
    application.write('original.failing', '');
    const haveAllFailed = async (): Promise<true | undefined> => {
      const next = STORES.find((id) => !existsSync(pathOf(`original-${id}.failed`)));
      if (next === undefined) return true;
      // It reports the read error.
      await db.admin.compact(next).catch((error: Error) => console.log(`compact ${next}: ${error.message}`));
      await pause(500);
      return undefined;
    };
    await until('a failed read on each store', haveAllFailed, PHASE_TIMEOUT_MS);
    await pause(READ_ERRORS_MS);
    rmSync(pathOf('original.failing'));
  }
  console.log('merges have failed on all stores');

  const hasCollected = async (): Promise<true | undefined> => {
    await pause(1_000);
    return (await clone.metric('tier_collections_total')) >= COLLECTIONS || undefined;
  };
  await until('the collections of the clone', hasCollected, PHASE_TIMEOUT_MS);
  expect(await clone.metric('tier_deleted_objects_total')).toBe(0);
  expect(await clone.metric('tier_retained_bytes')).toBeGreaterThanOrEqual(objectBytes);
  for (const each of [cluster, clone]) {
    const doctor = each.begin('doctor');
    await doctor.exit;
    expect(doctor.out.join('\n')).toContain('flotilla tier take-over');
  }
  const audit = async (): Promise<void> => {
    await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 120_000 });
    await verifyDataset(db, packages);
    await cluster.run('verify');
    await cluster.run('verify', '--cold');
  };
  await audit();
  console.log(`all records are intact after ${COLLECTIONS} collections of the clone`);

  await clone.stop();
  await cluster.run('tier', 'take-over');
  for (const id of STORES) await cluster.run('compact', id);
  await cluster.stop();
  cluster = await start(application, 'original', port + STORES.length);
  await cluster.run('tier', 'run', '--wait');
  expect(await cluster.metric('tier_deletion_suspended')).toBe(0);
  await audit();
});
