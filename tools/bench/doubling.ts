// Measures client latency while 64 shards double. The data is loaded once, and each round starts from a copy of it.
//
//   npm run bench -- doubling [--size 1GB] [--rounds 3] [--rate 1000] [--seconds 10]

import { execFileSync } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';
import { randomValue } from '../../packages/cli/src/measure/bench/random.ts';
import { connect } from '../../packages/client/src/index.ts';
import { Cluster } from '../../test/support/process/cluster.ts';
import { removeDirectories } from '../../test/support/process/resources.ts';
import { endAll } from '../../test/support/process/running.ts';
import { pause } from '../../test/support/process/waits.ts';
import { DataSet, VALUE_BYTES } from './backup/data-set.ts';
import { underLoad } from './backup/steady-load.ts';
import { bytesOf, positiveOption, printLine, readOptions } from './lib/program.ts';
import { printRatios } from './lib/ratios.ts';

const SHARDS = 64;
const LOAD_BATCH = 8_192;

const options = readOptions('Measures client latency during a doubling. A client error fails the run.', {
  size: { fallback: '1GB', help: 'size of the values' },
  rounds: { fallback: '3', help: 'doublings to measure' },
  rate: { fallback: '1000', help: 'operations per second of the steady load' },
  seconds: { fallback: '10', help: 'duration of the warm-up and of each latency baseline' },
});
const data = new DataSet(bytesOf(options.size));
const roundCount = positiveOption(options, 'rounds');
const rate = positiveOption(options, 'rate');
const baselineMs = 1_000 * positiveOption(options, 'seconds');

interface Round {
  readonly seconds: number;
  readonly p99Ms: { readonly before: number; readonly during: number; readonly after: number };
}

async function load({ endpoints }: Cluster): Promise<void> {
  await using db = await connect({ endpoints: [...endpoints], timeoutMs: 300_000 });
  for (let at = 0; at < data.keys.length; at += LOAD_BATCH)
    await db.putMany(
      data.keys.slice(at, at + LOAD_BATCH).map((key) => [key, randomValue(VALUE_BYTES)] as const),
    );
}

async function measure({ endpoints }: Cluster): Promise<Round> {
  await using db = await connect({ endpoints: [...endpoints] });
  const baseline = async (): Promise<number> =>
    (await underLoad(db, data, rate, () => pause(baselineMs))).p99Ms;
  await baseline();
  const before = await baseline();
  const { result: seconds, p99Ms: during } = await underLoad(db, data, rate, async () => {
    const startedAt = performance.now();
    await db.admin.doubleShards({ from: SHARDS });
    while ((await db.admin.config()).shards.length === SHARDS) await pause(250);
    return (performance.now() - startedAt) / 1_000;
  });
  const after = await baseline();
  const count = await db.count();
  if (count !== data.keys.length) throw new Error(`${count} of ${data.keys.length} keys remain`);
  return { seconds, p99Ms: { before, during, after } };
}

try {
  printLine(`loading ${options.size}`);
  const loaded = await Cluster.start({ args: ['--shards', `${SHARDS}`] });
  await load(loaded);
  await loaded.stop();
  const values: number[] = [];
  for (let round = 1; round <= roundCount; round++) {
    const directory = round === roundCount ? loaded.directory : `${loaded.directory}-copy`;
    if (directory !== loaded.directory) {
      cpSync(loaded.directory, directory, { recursive: true });
      // Writing back the copy would slow the baseline.
      execFileSync('sync', ['--file-system', directory]);
    }
    const cluster = await Cluster.start({ directory, port: loaded.port });
    const { seconds, p99Ms } = await measure(cluster);
    await cluster.stop();
    rmSync(directory, { recursive: true });
    printLine(JSON.stringify({ bench: 'doubling', size: options.size, rate, round, seconds, p99Ms }));
    values.push(p99Ms.during / Math.min(p99Ms.before, p99Ms.after));
  }
  printRatios([{ name: 'client p99 with / without doubling', target: { most: 2 }, values }]);
} finally {
  await endAll();
  removeDirectories();
}
