import { layoutOfSeed } from './cluster-shape.ts';
import { type ProgressCounts, runProgress } from './progress/progress-run.ts';
import { progressReport, progressSummary, replayCommand, report, summary } from './report.ts';
import type { SimOptions } from './sim-options.ts';
import { type SimulationResult, simulate } from './simulation.ts';
import type { SimulationOptions } from './simulation-input.ts';
import { formatSimTime } from './world/event-log.ts';

/** The result of one run. Plain data, so that a worker thread can post it. */
export interface SeedRun {
  readonly text: string;
  readonly passed: boolean;
  /** True if the run was repeated to compare event hashes. */
  readonly twice: boolean;
  readonly realMs: number;
  /** The result, which has only the seed if the run with faults was left out. */
  readonly result: Partial<Omit<SimulationResult, 'failure' | 'story' | 'schedule'>>;
  readonly progress?: ProgressCounts;
  /** The check that failed, if one did. */
  readonly checker: string;
}

/** One in this many seeds always runs twice, to verify determinism. */
const TWICE_EVERY = 100;

/** Runs the seed at the given offset in the requested range: first with faults and then, if that passed, for progress. */
export async function runSeed(at: number, options: SimOptions): Promise<SeedRun> {
  const run = seedOptions(at, options);
  const { seed, layout } = run;
  const twice = options.twice || seed % TWICE_EVERY === 0;
  const first: SeedRun =
    options.progress === 'only'
      ? {
          text: `seed ${String(seed).padEnd(10)}`,
          passed: true,
          twice,
          realMs: 0,
          result: { seed },
          checker: '',
        }
      : runAndReport(run, { command: replayCommand(run), twice, trace: options.trace });
  if (!first.passed || options.progress === 'off') return first;
  const begunMs = performance.now();
  const result = await runProgress({ seed, layout, trace: options.trace ? print : undefined });
  const { counts, failure } = result;
  const realMs = first.realMs + performance.now() - begunMs;
  const again = twice ? (await runProgress({ seed, layout })).counts.hash : counts.hash;
  const lines = [`${first.text}  ${progressSummary(counts)}`];
  if (failure !== undefined) lines.push('', progressReport(run, result), '');
  else if (again !== counts.hash)
    lines.push('', `the second progress run of seed ${seed} has the hash ${again}`, '');
  const passed = failure === undefined && again === counts.hash;
  return {
    ...first,
    text: lines.join('\n'),
    passed,
    realMs,
    progress: counts,
    checker: failure?.checker ?? '',
  };
}

function print(ms: number, words: string): void {
  console.log(`${formatSimTime(ms)} ${words}`);
}

export function seedOptions(at: number, { first, run }: SimOptions): SimulationOptions {
  const seed = (first + at) % 0x1_0000_0000;
  return { layout: layoutOfSeed(seed), ...run, seed };
}

export interface ReportOptions {
  /** The command that replays the run. */
  readonly command: string;
  readonly twice: boolean;
  readonly trace: boolean;
}

export function runAndReport(run: SimulationOptions, { command, twice, trace }: ReportOptions): SeedRun {
  const options = { ...run, ...(trace ? { trace: print } : {}) };
  const begunMs = performance.now();
  const whole = simulate(options);
  const { failure, story, schedule, ...result } = whole;
  const realMs = performance.now() - begunMs;
  const again = twice ? simulate(run).hash : result.hash;
  const lines = [summary(result, realMs)];
  if (failure !== undefined) lines.push('', report(run, whole, command), '');
  else if (again !== result.hash)
    lines.push('', `the second run of seed ${run.seed} has the hash ${again}`, '');
  const passed = failure === undefined && again === result.hash;
  return { text: lines.join('\n'), passed, twice, realMs, result, checker: failure?.checker ?? '' };
}
