import { temporaryDirectory } from '../../../test/support/process/resources.ts';
import type { Case } from '../compare/cases.ts';
import type { Round } from '../compare/report.ts';
import { spreadCases } from '../compare/rows.ts';
import { Runner } from '../compare/runner.ts';
import type { Timing } from '../lib/load.ts';
import { median, printTable, progress } from '../lib/program.ts';

const KEYS = 100_000;

/** Prints the CPU time of the busiest store per put and per get, and how much lower it is than at the first size. */
export async function printStoreCpu(
  sizes: readonly number[],
  timing: Timing,
  roundCount: number,
): Promise<void> {
  const clusters = sizes.map((stores) => Object.values(spreadCases(stores, KEYS)));
  const runner = new Runner(clusters.flat(), timing, temporaryDirectory());
  const rounds: Round[] = [];
  while (rounds.length < roundCount) {
    progress(`round ${rounds.length + 1} of ${roundCount}`);
    rounds.push(await runner.round());
  }
  const usIn = (round: Round, each: Case): number => round.get(each)?.busiestUs ?? Number.NaN;
  const rows = clusters.map((cases, at) => [
    String(sizes[at]),
    ...cases.flatMap((each, workload) => {
      const first = clusters[0]?.[workload] as Case;
      return [
        median(rounds.map((round) => usIn(round, each))).toFixed(2),
        median(rounds.map((round) => usIn(round, first) / usIn(round, each))).toFixed(2),
      ];
    }),
  ]);
  const titles = (clusters[0] ?? []).flatMap(({ load }) => [
    `µs per ${load.workload}, ${load.callers} callers`,
    'Gain',
  ]);
  printTable(['Stores', ...titles], rows);
}
