import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { randomValue } from '../../../packages/cli/src/measure/bench/random.ts';
import { connect } from '../../../packages/client/src/index.ts';
import { outputOf } from '../../../test/support/process/application.ts';
import { Cluster } from '../../../test/support/process/cluster.ts';
import { temporaryDirectory } from '../../../test/support/process/resources.ts';
import { commandLine, runShell } from '../../../test/support/process/running.ts';
import { pause } from '../../../test/support/process/waits.ts';
import { memoryMiB } from '../lib/vitals.ts';
import { DataSet, VALUE_BYTES } from './data-set.ts';
import { underLoad } from './steady-load.ts';

export interface Settings {
  /** Operations per second of the steady load. */
  readonly rate: number;
  /** The duration of the warm-up, and of each measurement without a backup. */
  readonly seconds: number;
}

/** One command, from the start of its process to its exit. */
interface Run {
  readonly seconds: number;
  readonly commandMiB: number;
  /** The peak of the largest store. */
  readonly storeMiB: number;
}

export interface Round {
  readonly runs: Readonly<Record<'load' | 'backup' | 'dump' | 'incremental' | 'restore', Run>>;
  readonly p99Ms: { readonly before: number; readonly during: number; readonly after: number };
  readonly fullBytes: number;
  readonly incrementalBytes: number;
}

const SAMPLE_MS = 50;

/** `words` is a shell command line after `flotilla`. */
export async function measure(
  cluster: Cluster,
  words: string,
): Promise<{ readonly run: Run; readonly out: string }> {
  process.stderr.write(`  ${words}\n`);
  const startedAt = performance.now();
  const command = runShell(
    commandLine([words, '--timeout', '5m', '--endpoints', cluster.endpoints.join(',')]),
  );
  let commandMiB = 0;
  let storeMiB = 0;
  const sampler = setInterval(() => {
    // A process that has exited has no memory figure, and no entry once it is reaped.
    if (existsSync(`/proc/${command.pid}`)) commandMiB = Math.max(commandMiB, memoryMiB(command) || 0);
    storeMiB = Math.max(storeMiB, ...cluster.stores.map(memoryMiB));
  }, SAMPLE_MS);
  const out = await outputOf(command).finally(() => clearInterval(sampler));
  return { run: { seconds: (performance.now() - startedAt) / 1000, commandMiB, storeMiB }, out };
}

export async function withCluster<T>(work: (cluster: Cluster) => Promise<T>): Promise<T> {
  const cluster = await Cluster.start();
  const result = await work(cluster);
  await cluster.stop();
  rmSync(cluster.directory, { recursive: true });
  return result;
}

/** Loads a new cluster, backs it up and dumps it under load, and restores the full backup into another. */
export async function measureRound(bytes: number, { rate, seconds }: Settings): Promise<Round> {
  const directory = temporaryDirectory();
  const file = join(directory, 'records.jsonl');
  const backups = join(directory, 'backups');
  const data = new DataSet(bytes);
  await data.write(file);

  const { fullId, runs, ...figures } = await withCluster(async (cluster) => {
    const load = await measure(cluster, `load ${file}`);
    await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
    const alone = async (): Promise<number> =>
      (await underLoad(db, data, rate, () => pause(seconds * 1000))).p99Ms;
    await alone();
    const before = await alone();
    const backup = await underLoad(db, data, rate, () => measure(cluster, `backup create ${backups} --json`));
    const after = await alone();
    const dump = await underLoad(db, data, rate, () => measure(cluster, `dump '' > ${file}`));
    await db.putMany(data.changing.map((key) => [key, randomValue(VALUE_BYTES)] as const));
    const incremental = await measure(cluster, `backup create ${backups} --incremental --json`);
    const full: { id: string; fileBytes: number } = JSON.parse(backup.result.out);
    return {
      fullId: full.id,
      runs: {
        load: load.run,
        backup: backup.result.run,
        dump: dump.result.run,
        incremental: incremental.run,
      },
      p99Ms: { before, during: backup.p99Ms, after },
      fullBytes: full.fileBytes,
      incrementalBytes: JSON.parse(incremental.out).fileBytes as number,
    };
  });
  rmSync(file);
  const restore = await withCluster((cluster) => measure(cluster, `restore ${backups} --id ${fullId}`));
  rmSync(directory, { recursive: true });
  return { runs: { ...runs, restore: restore.run }, ...figures };
}
