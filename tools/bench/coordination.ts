// Measures transactions and watches against their targets. docs/reference/performance.md describes the method.
//
//   npm run bench:coordination -- [--seconds 3] [--warmup 8] [--rounds 3] [--no-guard]
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { connect } from '../../packages/client/src/index.ts';
import { Cluster } from '../../test/process/harness/cluster.ts';
import { removeDirectories } from '../../test/process/harness/resources.ts';
import { endAll } from '../../test/process/harness/running.ts';
import { measureLoad } from './coordination/flotilla.ts';
import { printMeasurements, type Round, ratioRow } from './coordination/report.ts';
import { coordination as suite } from './coordination/suites.ts';
import { startEtcd } from './etcd/cluster.ts';
import { EtcdDriver } from './etcd/driver.ts';
import { loadOf, type Timing } from './load.ts';
import { positiveOption, printLine, progress, readOptions } from './program.ts';
import { printRatios, type RatioRow } from './ratios.ts';

const options = readOptions('Measures transactions and watches, relative to plain puts and to etcd.', {
  seconds: { fallback: '3', help: 'duration of each measurement, after a third as much warm-up' },
  warmup: { fallback: '8', help: 'seconds of load after Flotilla has started' },
  rounds: { fallback: '3', help: 'runs of each system' },
  'no-guard': { fallback: false, help: 'skip the counts of bench:guard' },
});

const seconds = positiveOption(options, 'seconds');
const warmupSeconds = positiveOption(options, 'warmup');
const roundCount = Math.ceil(positiveOption(options, 'rounds'));
/** Few callers produce many small commits, so the per-commit code is JIT-compiled too. */
const WARMUP_LOADS = [loadOf('put', 16), loadOf('txn', 16, 10_000)];

function timingOf(stretch = 1): Timing {
  return { seconds: seconds * stretch, warmupSeconds: seconds / 3 };
}

async function measureFlotilla(): Promise<Round['flotilla']> {
  const cluster = await Cluster.start();
  const db = await connect({ endpoints: [...cluster.endpoints], timeoutMs: 60_000 });
  const found: Round['flotilla'] = {};
  try {
    for (const load of WARMUP_LOADS)
      await measureLoad(db, load, { warmupSeconds: 0, seconds: warmupSeconds / WARMUP_LOADS.length });
    for (const { name, run, stretch } of suite.cases) {
      const timing = timingOf(stretch);
      progress(`  flotilla: ${name}`);
      found[name] = await (typeof run === 'function' ? run(db, timing) : measureLoad(db, run, timing));
    }
  } finally {
    await db.close();
  }
  await cluster.stop();
  return found;
}

async function measureEtcd(driver: EtcdDriver): Promise<Round['etcd']> {
  const cluster = await startEtcd();
  const found: Round['etcd'] = {};
  for (const { name, run, stretch } of suite.cases) {
    if (typeof run === 'function') continue;
    progress(`  etcd: ${name}`);
    found[name] = await driver.measure(cluster, run, timingOf(stretch));
  }
  await cluster.stop();
  return found;
}

/** The largest growth of any count. The counts are deterministic, so one run suffices. */
function guardRow(): RatioRow {
  progress('bench:guard');
  const args = [...process.execArgv, join(import.meta.dirname, 'guard.ts'), '--json'];
  const {
    now,
    baseline,
  }: Record<'now' | 'baseline', Record<string, Record<string, number>>> = JSON.parse(
    execFileSync(process.execPath, args, { encoding: 'utf8' }),
  );
  const ratios = Object.entries(now).flatMap(([name, counts]) =>
    Object.entries(counts).map(([of, count]) => (count === 0 ? 0 : count / (baseline[name]?.[of] ?? 0))),
  );
  return { name: 'cost of puts and gets / baseline', values: [Math.max(...ratios)], target: { most: 1.05 } };
}

try {
  const driver = await EtcdDriver.build();
  const rounds: Round[] = [];
  while (rounds.length < roundCount) {
    progress(`round ${rounds.length + 1} of ${roundCount}`);
    rounds.push({ flotilla: await measureFlotilla(), etcd: await measureEtcd(driver) });
  }
  printMeasurements(suite, rounds);
  const ratios = suite.ratios.map((ratio) => ratioRow(ratio, rounds));
  if (!options['no-guard']) ratios.push(guardRow());
  printRatios(ratios);
  printLine(JSON.stringify({ bench: 'coordination', seconds, ratios, rounds }));
} finally {
  await endAll();
  removeDirectories();
}
