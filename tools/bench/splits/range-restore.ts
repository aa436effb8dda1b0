// Compares the CPU time of a store that restores many nearly empty key ranges with that of a release. Needs Linux.
//
//   npm run bench -- range-restore [--ranges 512] [--rounds 3] [--alone]
import assert from 'node:assert/strict';
import { utf8Encode } from '../../../packages/base/src/index.ts';
import type { RestoreSource } from '../../../packages/client/src/index.ts';
import { sharedHasher } from '../../../packages/client/src/shared-hasher.ts';
import { keyRule } from '../../../packages/wire/src/data/extent.ts';
import { type BackupRecord, RecordDigest } from '../../../packages/wire/src/index.ts';
import { installRelease } from '../../../test/compat/releases.ts';
import { type Checkout, workingTree } from '../../../test/support/process/checkout.ts';
import { Cluster } from '../../../test/support/process/cluster.ts';
import { withCleanUp } from '../lib/clean-up.ts';
import { positiveOption, printTable, progress, readOptions } from '../lib/program.ts';
import { printRatios, quotients } from '../lib/ratios.ts';
import { COST_KEPT, RELEASE } from '../lib/release.ts';
import { processorMs } from '../lib/vitals.ts';

const RECORDS_PER_RANGE = 4;
const VALUE = utf8Encode('a small value');
const TIMEOUT_MS = 60_000;

const options = readOptions(`Compares the restore of many key ranges with that of version ${RELEASE}.`, {
  ranges: { fallback: '512', help: 'ranges in the backup' },
  rounds: { fallback: '3', help: 'restores per version' },
  alone: { fallback: false, help: 'measures only this checkout' },
});
const [ranges, rounds] = [positiveOption(options, 'ranges'), positiveOption(options, 'rounds')];

interface Work {
  readonly cpuMs: number;
  readonly configs: number;
  readonly logSyncs: number;
}

function startOf(range: number): string {
  return String(range).padStart(4, '0');
}

function recordsOf(range: number): BackupRecord[] {
  return Array.from({ length: RECORDS_PER_RANGE }, (_, at) => ({
    key: utf8Encode(`${startOf(range)}/${at}`),
    value: VALUE,
    version: 1,
    createVersion: 1,
    expiresAt: 0,
  }));
}

/** The backup of an ascending log, in memory. */
async function generateSource(): Promise<RestoreSource> {
  const hasher = await sharedHasher();
  const shards = Array.from({ length: ranges }, (_, shard) => {
    const records = recordsOf(shard);
    const digest = new RecordDigest(hasher);
    for (const record of records) digest.add(record);
    const bytes = records.reduce((sum, { key }) => sum + key.length + VALUE.length, 0);
    return { shard, revision: 1, time: 0, recordDigest: digest.value(), records: records.length, bytes };
  });
  return {
    backupId: 'generated',
    clusterId: 'generated',
    shardCount: ranges,
    origins: shards
      .slice(1)
      .map(({ shard }) => ({ parent: shard - 1, rule: keyRule(utf8Encode(startOf(shard))) })),
    shards,
    async *records(shard) {
      yield recordsOf(shard);
    },
    async *systemItems() {},
  };
}

/** Restores into one store with three groups. */
async function measure(binary: Checkout, from: RestoreSource): Promise<Work> {
  const cluster = await Cluster.bootstrap({ binary, stores: 1, args: ['--layout=range'] });
  try {
    const { endpoints } = cluster;
    await binary.output(['join', '1=s1', '2=s1', '3=s1', '--wait', `--endpoints=${endpoints.join()}`]);
    const { connect } = await binary.import('@flotilla/client');
    await using db = await connect({ endpoints, timeout: TIMEOUT_MS });
    const totals = async (): Promise<Work> => {
      const metrics = await (await fetch(`http://${endpoints[0]}/metrics`)).text();
      const logSyncs = Number(/^flotilla_log_sync_seconds_count\S* (\d+)/m.exec(metrics)?.[1]);
      return {
        cpuMs: processorMs(cluster.store('s1').pid),
        configs: (await db.admin.config()).number,
        logSyncs,
      };
    };
    const before = await totals();
    await db.admin.restore({ from });
    const after = await totals();
    assert.equal(await db.count({ prefix: '' }), ranges * RECORDS_PER_RANGE);
    return {
      cpuMs: after.cpuMs - before.cpuMs,
      configs: after.configs - before.configs,
      logSyncs: after.logSyncs - before.logSyncs,
    };
  } finally {
    await cluster.stop();
  }
}

await withCleanUp(async () => {
  const from = await generateSource();
  const release = options.alone ? undefined : installRelease(RELEASE);
  const rows: string[][] = [];
  const cpuMsOf = async (binary: Checkout): Promise<number> => {
    progress(`restoring with ${binary.name}`);
    const { cpuMs, configs, logSyncs } = await measure(binary, from);
    rows.push([binary.name, ...[configs, logSyncs, Math.round(cpuMs)].map(String)]);
    return cpuMs;
  };
  const sides: [number, number][] = [];
  for (let round = 0; round < rounds; round++) {
    const own = await cpuMsOf(workingTree);
    if (release !== undefined) sides.push([own, await cpuMsOf(release)]);
  }
  printTable(['Version', 'Configs', 'Log syncs', 'Store CPU ms'], rows);
  if (release !== undefined)
    printRatios([{ name: `ms of store CPU for ${ranges} ranges`, target: COST_KEPT, ...quotients(sides) }]);
});
