// Measures backup and restore against their targets. Each round loads a new cluster with random 1 KiB text values, backs it
// up to a directory, dumps it, and restores the backup into another cluster. During the backup and the dump, a client
// alternates gets and puts at a fixed rate. The incremental backup follows a change of 1% of the values.
//
//   npm run bench -- backup [--size 1GB] [--small 100MB] [--rounds 3] [--rate 1000] [--seconds 10]
import { formatBytes } from '../../packages/base/src/index.ts';
import { removeDirectories } from '../../test/support/process/resources.ts';
import { endAll } from '../../test/support/process/running.ts';
import { measureRound, type Round } from './backup/round.ts';
import { bytesOf, positiveOption, printLine, printTable, readOptions } from './lib/program.ts';
import { printRatios, type RatioRow } from './lib/ratios.ts';

const options = readOptions('Measures backup and restore, relative to dump and load.', {
  size: { fallback: '1GB', help: 'size of the values' },
  small: { fallback: '100MB', help: 'size of the data set to which memory is compared' },
  rounds: { fallback: '3', help: 'runs with each size' },
  rate: { fallback: '1000', help: 'operations per second of the steady load' },
  seconds: { fallback: '10', help: 'duration of the warm-up and of each latency baseline' },
});
const sizes = { large: bytesOf(options.size), small: bytesOf(options.small) };
const roundCount = positiveOption(options, 'rounds');
const settings = { rate: positiveOption(options, 'rate'), seconds: positiveOption(options, 'seconds') };

type Pair = Readonly<Record<keyof typeof sizes, Round>>;

function printRound(title: string, { runs, p99Ms, fullBytes, incrementalBytes }: Round): void {
  const latencies = Object.entries(p99Ms).map(([when, ms]) => `${ms.toFixed(1)} ms ${when}`);
  printLine(`${title}: full backup ${formatBytes(fullBytes)}, incremental ${formatBytes(incrementalBytes)}`);
  printLine(`client p99 ${latencies.join(', ')} the backup`);
  printTable(
    ['', 'seconds', 'command MiB', 'store MiB'],
    Object.entries(runs).map(([name, run]) => [
      name,
      run.seconds.toFixed(1),
      `${run.commandMiB}`,
      `${run.storeMiB}`,
    ]),
  );
}

function ratiosOf(pairs: readonly Pair[]): RatioRow[] {
  const row = (name: string, most: number, of: (large: Round, small: Round) => number): RatioRow => ({
    name,
    target: { most },
    values: pairs.map(({ large, small }) => of(large, small)),
  });
  const memory = (['backup', 'restore'] as const).flatMap((run) =>
    (['command', 'store'] as const).map((process) =>
      row(
        `${process} memory in ${run}, ${options.size} / ${options.small}`,
        1.5,
        (large, small) => large.runs[run][`${process}MiB`] / small.runs[run][`${process}MiB`],
      ),
    ),
  );
  return [
    row('time of backup / dump', 1, ({ runs }) => runs.backup.seconds / runs.dump.seconds),
    row('time of restore / load', 1, ({ runs }) => runs.restore.seconds / runs.load.seconds),
    row(
      'client p99 with / without backup',
      2,
      ({ p99Ms }) => p99Ms.during / Math.min(p99Ms.before, p99Ms.after),
    ),
    row('incremental / full size, in %', 5, (round) => (100 * round.incrementalBytes) / round.fullBytes),
    ...memory,
  ];
}

try {
  const pairs: Pair[] = [];
  const measure = async (bytes: number): Promise<Round> => {
    const round = await measureRound(bytes, settings);
    printRound(`round ${pairs.length + 1}, ${formatBytes(bytes)}`, round);
    return round;
  };
  while (pairs.length < roundCount) {
    pairs.push({ small: await measure(sizes.small), large: await measure(sizes.large) });
    printRatios(ratiosOf(pairs));
  }
  printLine(JSON.stringify({ bench: 'backup', sizes, ...settings, ratios: ratiosOf(pairs), rounds: pairs }));
} finally {
  await endAll();
  removeDirectories();
}
