// One key range grows on three real stores with default settings, and must spread over three groups without a command.
// No call may fail. Meanwhile watches, transfers and an archiver run, and some restore points are checked afterwards.
//
//   npm run test:long -- growth [--records 5000000] [--points 3]

import assert from 'node:assert/strict';
import { formatBytes, formatCount } from '@flotilla/base';
import { type ClusterConfig, connect, type Db, type ShardInfo } from '@flotilla/client';
import { SPLIT_BYTES_DEFAULT } from '@flotilla/wire/internal/extent';
import { splitBytesOf } from '../../../packages/store/src/splits/policy.ts';
import { withCleanUp } from '../../../tools/bench/lib/clean-up.ts';
import { positiveOption, printLine, readOptions } from '../../../tools/bench/lib/program.ts';
import { nextPoint, startArchiver, timesOf } from '../../support/process/archiver.ts';
import { Bank } from '../../support/process/bank.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { testedBinary } from '../../support/process/running.ts';
import { Server } from '../../support/process/server.ts';
import { openMoves } from '../../support/process/shards.ts';
import { pause, until } from '../../support/process/waits.ts';
import { ACCOUNTS, PREFIX, Records } from './records.ts';

const FULL_RECORDS = 5_000_000;
const GROUPS = [1, 2, 3];
const RANGE_LAYOUT = ['--layout', 'range'];
/** Each has 11% of the records, and contains one of the first boundaries. */
const WATCHED = [`${PREFIX}3`, `${PREFIX}5`];
const PROGRESS_MS = 5_000;
const TIMEOUT_MS = 600_000;

const options = readOptions('Grows one key range until it has spread over three groups.', {
  records: {
    fallback: `${FULL_RECORDS}`,
    help: 'records to write; fewer lower the split size in proportion',
  },
  points: { fallback: '3', help: 'restore points to check' },
});
const recordCount = positiveOption(options, 'records');
const pointCount = positiveOption(options, 'points');
const splitBytes = Math.ceil(SPLIT_BYTES_DEFAULT * Math.min(1, recordCount / FULL_RECORDS));
const records = new Records(recordCount);

function report(text: string): void {
  printLine(`${(performance.now() / 1_000).toFixed(0).padStart(4)} s  ${text}`);
}

/** The sizes of each group's shards. A shard that is not measured counts as empty. */
function shardSizes(shards: readonly ShardInfo[]): number[][] {
  return GROUPS.map((group) =>
    shards.filter(({ gid }) => gid === group).map(({ usage }) => usage?.bytes ?? 0),
  );
}

function sumOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0);
}

/** The rule of "Groups of different sizes" in docs/operations/sharding.md. The numbers of shards may differ. */
function areEven(sizes: readonly number[], config: ClusterConfig): boolean {
  const [smallest, largest] = [Math.min(...sizes), Math.max(...sizes)];
  const isOversized = largest > (1.25 * sumOf(sizes)) / sizes.length;
  return smallest > 0 && !(isOversized && largest - smallest >= 2 * splitBytesOf(config));
}

/** Whether the groups have even sizes, and no split or move is open or due. */
async function hasSpread(db: Db): Promise<boolean> {
  const config = await db.admin.config();
  if (config.extensions?.split !== undefined || openMoves(config) > 0) return false;
  const shards = await db.admin.shards();
  return (
    shards.every(({ usage }) => usage !== undefined && usage.bytes <= splitBytesOf(config)) &&
    areEven(shardSizes(shards).map(sumOf), config)
  );
}

async function describeGroups(db: Db): Promise<string> {
  const groups = shardSizes(await db.admin.shards());
  const counts = groups.map(({ length }) => length).join(' + ');
  return `${counts} shards of ${groups.map((sizes) => formatBytes(sumOf(sizes))).join(' + ')}`;
}

async function grow({ endpoints }: Cluster, db: Db, bank: Bank): Promise<void> {
  const watches = WATCHED.map((prefix) => ({ prefix, watch: db.watch({ prefix }) }));
  await Promise.all(watches.map(({ watch }) => watch.ready));
  let openWatches = watches.length;
  const events = watches.map(async ({ watch, prefix }) => {
    report(`the watch of ${prefix} has all ${formatCount(await records.expectEvents(watch, prefix))} events`);
    openWatches--;
  });
  let isDone = false;
  const load = async (): Promise<void> => {
    // A client refuses transactions behind a long queue of its own calls.
    await using loader = await connect({ endpoints });
    await records.load(loader);
    await until('even groups', () => hasSpread(db), TIMEOUT_MS);
    report(`the groups are even: ${await describeGroups(db)}`);
    await until('the last events', () => openWatches === 0, TIMEOUT_MS);
    isDone = true;
  };
  const observe = async (): Promise<void> => {
    while (!isDone) {
      await pause(PROGRESS_MS);
      assert.equal(await bank.total(), bank.openingTotal);
      const groups = await describeGroups(db);
      report(`${formatCount(records.written)} records, ${groups}, ${bank.acknowledged().length} transfers`);
    }
  };
  bank.start(2);
  await Promise.all([load(), observe(), ...events]);
  await bank.stop();
  assert.deepEqual([...bank.refusals], [], 'transfers have failed');
  assert.deepEqual(await bank.check(), []);
  assert.equal(await db.count({ prefix: PREFIX }), recordCount + ACCOUNTS);
}

async function checkPoint(archive: string, timeMs: number, bank: Bank): Promise<void> {
  const at = new Date(timeMs).toISOString();
  report(`restoring ${at}`);
  const cluster = await Cluster.bootstrap({ stores: 1, args: RANGE_LAYOUT });
  {
    await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
    await db.admin.join({ 1: cluster.ids });
    await cluster.json(['restore', archive, '--at', at]);
    assert.deepEqual(await bank.check(db, []), []);
    report(`its ${formatCount(await records.check(db, timeMs))} records and its balances are right`);
  }
  await cluster.kill(...cluster.ids);
}

await withCleanUp(async () => {
  const cluster = await Cluster.bootstrap({ args: RANGE_LAYOUT });
  await cluster.json(['join', ...GROUPS.map(String), '--wait']);
  const db = await connect({ endpoints: cluster.endpoints });
  if (splitBytes < SPLIT_BYTES_DEFAULT) await db.admin.policy({ splitBytes });
  const bank = await Bank.open(db, { accounts: ACCOUNTS, pauseMs: 100 });
  const archive = temporaryDirectory();
  const args = ['backup', 'follow', archive, '--json', '--endpoints', cluster.endpoints.join()];
  const archiver = new Server({ id: 'archiver', binary: testedBinary, args });
  await startArchiver(archiver);

  await grow(cluster, db, bank);
  await nextPoint(archiver, () => db.put('end', ''));
  await Promise.all([db.close(), archiver.stop()]);
  await cluster.stop();

  const times = timesOf(archiver, 'point');
  const backups = timesOf(archiver, 'created').length;
  report(`no call has failed; restore points: ${times.length}, full backups: ${backups}`);
  const sampled = Array.from(
    { length: pointCount },
    (_, at) => Math.ceil(((at + 1) * times.length) / pointCount) - 1,
  );
  for (const at of new Set(sampled)) await checkPoint(archive, times[at] as number, bank);
  assert.equal(backups, 1, 'the archiver has lost its journal');
});
