// Measures transactions, locks and watches against their targets.
// Each round starts one cluster at a time, and ratios are taken within a round. A transfer reads and writes two accounts, and
// retries after a conflict. etcd is driven through one connection of its Go client to the leader.
//
//   npm run bench -- coordination [--rows hot-key,locks] [--seconds 2] [--warmup-ops 10000] [--rounds 3]
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { installRelease } from '../../test/compat/releases.ts';
import { type Checkout, workingTree } from '../../test/support/process/checkout.ts';
import { removeDirectories, temporaryDirectory } from '../../test/support/process/resources.ts';
import { endAll } from '../../test/support/process/running.ts';
import { withCluster } from './compare/flotilla.ts';
import { type Found, prepareLoad } from './coordination/flotilla.ts';
import { printMeasurements, type Round, ratioRow } from './coordination/report.ts';
import { type Case, type Suite, suitesOf } from './coordination/suites.ts';
import { withLoadedEtcd } from './etcd/cluster.ts';
import { EtcdDriver } from './etcd/driver.ts';
import { warmUp } from './lib/closed-loop.ts';
import { loadOf, type Timing } from './lib/load.ts';
import { positiveOption, printLine, progress, readOptions, refuse } from './lib/program.ts';
import { printRatios, type RatioRow } from './lib/ratios.ts';
import { RELEASE } from './lib/release.ts';

const ROWS = [...Object.keys(suitesOf(1)), 'guard'];

const options = readOptions(
  `Measures transactions, locks and watches, relative to plain puts, etcd and ${RELEASE}.`,
  {
    rows: { fallback: ROWS.join(), help: 'the groups of rows to measure' },
    seconds: { fallback: '2', help: 'duration of each measurement, after a third as much warm-up' },
    'warmup-ops': { fallback: '10000', help: 'operations of each warm-up load after a cluster has started' },
    rounds: { fallback: '3', help: 'runs of each system' },
    watches: { fallback: '10000', help: 'prefix watches beside the puts; a tenth as many keys are watched' },
  },
);

const rows = options.rows.split(',');
const unknownRow = rows.find((row) => !ROWS.includes(row));
if (unknownRow !== undefined) refuse(`--rows: "${unknownRow}" is unknown: use ${ROWS.join(', ')}`);
const seconds = positiveOption(options, 'seconds');
const warmupOperations = Math.ceil(positiveOption(options, 'warmup-ops'));
const roundCount = Math.ceil(positiveOption(options, 'rounds'));
const suites = Object.entries(suitesOf(Math.ceil(positiveOption(options, 'watches'))))
  .filter(([name]) => rows.includes(name))
  .map(([, suite]) => suite);
/** Few callers make the per-commit code JIT-compiled, and many callers the per-command code. */
const WARMUP_LOADS = [loadOf('put', 16), loadOf('txn', 16, 10_000), loadOf('put', 128)];
/** As `flotilla dev` starts it. */
const LAYOUT = { stores: 3, shards: 64 };

function casesOf(chosen: readonly Suite[]): Case[] {
  return chosen.flatMap(({ cases }) => cases);
}

function timingOf(stretch = 1): Timing {
  return { seconds: seconds * stretch, warmupSeconds: (seconds * stretch) / 3 };
}

async function measureFlotilla(
  checkout: Checkout | undefined,
  isChosen: (each: Case) => boolean,
): Promise<Record<string, Found>> {
  const found: Record<string, Found> = {};
  const shared: Pick<Suite, 'cases' | 'shards'> = {
    cases: casesOf(suites.filter(({ isAlone }) => !isAlone)),
  };
  for (const { cases, shards = LAYOUT.shards } of [shared, ...suites.filter(({ isAlone }) => isAlone)]) {
    if (checkout === undefined || !cases.some(isChosen)) continue;
    await withCluster(checkout, temporaryDirectory(), { ...LAYOUT, shards }, async (subject) => {
      for (const load of WARMUP_LOADS)
        await warmUp(load.callers, warmupOperations, await prepareLoad(subject.db, load));
      for (const { name, run, stretch } of cases.filter(isChosen)) {
        progress(`  ${checkout.name}: ${name}`);
        found[name] = await run(subject, timingOf(stretch));
      }
    });
  }
  return found;
}

async function measureEtcd(
  driver: EtcdDriver | undefined,
  cases: readonly Case[],
): Promise<Record<string, Found>> {
  const found: Record<string, Found> = {};
  if (driver === undefined) return found;
  for (const { name, etcd, stretch } of cases) {
    if (etcd === undefined) continue;
    progress(`  etcd: ${name}`);
    found[name] = await withLoadedEtcd(
      temporaryDirectory(),
      (cluster) => driver.fill(cluster, etcd),
      async (cluster) => {
        // etcd has no JIT compiler, so one load suffices.
        await driver.warmUp(cluster, loadOf('put', 16), warmupOperations);
        return driver.measure(cluster, etcd, timingOf(stretch));
      },
    );
  }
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
  const cases = casesOf(suites);
  const isOnRelease = ({ onRelease }: Case): boolean => onRelease === true;
  const driver = cases.some(({ etcd }) => etcd !== undefined) ? await EtcdDriver.build() : undefined;
  const release = cases.some(isOnRelease) ? installRelease(RELEASE) : undefined;
  const rounds: Round[] = [];
  while (rounds.length < roundCount) {
    progress(`round ${rounds.length + 1} of ${roundCount}`);
    rounds.push({
      [RELEASE]: await measureFlotilla(release, isOnRelease),
      flotilla: await measureFlotilla(workingTree, () => true),
      etcd: await measureEtcd(driver, cases),
    });
  }
  printMeasurements(cases, rounds);
  const ratios = suites.flatMap((suite) => suite.ratios.map((ratio) => ratioRow(ratio, rounds)));
  if (rows.includes('guard')) ratios.push(guardRow());
  printRatios(ratios);
  printLine(JSON.stringify({ bench: 'coordination', seconds, ratios, rounds }));
} finally {
  await endAll();
  removeDirectories();
}
