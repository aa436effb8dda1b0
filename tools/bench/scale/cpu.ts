import { temporaryDirectory } from '../../../test/process/harness/resources.ts';
import type { Round } from '../compare/report.ts';
import { type Case, spreadSubject } from '../compare/rows.ts';
import { Runner } from '../compare/runner.ts';
import { loadOf, type Timing } from '../load.ts';
import { median, printTable, progress } from '../program.ts';

const CALLERS = 512;

/** Prints the CPU time of the busiest store per put and per get, and how much lower it is than at the first size. */
export async function printStoreCpu(
  sizes: readonly number[],
  timing: Timing,
  roundCount: number,
): Promise<void> {
  const clusters = sizes.map(spreadSubject).map((subject): Case[] => [
    { subject, load: loadOf('put', CALLERS), stretch: { warmup: 1, seconds: 1 } },
    { subject, load: loadOf('get', CALLERS), stretch: { warmup: 0.5, seconds: 1 } },
  ]);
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
  printTable(['Stores', 'CPU per put (µs)', 'Gain', 'CPU per get (µs)', 'Gain'], rows);
}
