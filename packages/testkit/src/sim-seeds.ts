import { replayCommand, report, summary } from './report.ts';
import type { SimOptions } from './sim-options.ts';
import { type SimulationOptions, type SimulationResult, simulate } from './simulation.ts';
import { formatSimTime } from './world/event-log.ts';

/** The result of one run. Plain data, so that a worker thread can post it. */
export interface SeedRun {
  readonly text: string;
  readonly passed: boolean;
  /** True if the run was repeated to compare event hashes. */
  readonly twice: boolean;
  readonly realMs: number;
  readonly result: Omit<SimulationResult, 'failure' | 'story' | 'schedule'>;
  /** The check that failed, if one did. */
  readonly checker: string;
}

/** One in this many seeds always runs twice, to verify determinism. */
const TWICE_EVERY = 100;

/** Runs the seed at the given offset in the requested range. */
export function runSeed(at: number, options: SimOptions): SeedRun {
  const run = seedOptions(at, options);
  const twice = options.twice || run.seed % TWICE_EVERY === 0;
  return runAndReport(run, { command: replayCommand(run), twice, trace: options.trace });
}

export function seedOptions(at: number, { first, run }: SimOptions): SimulationOptions {
  return { ...run, seed: (first + at) % 0x1_0000_0000 };
}

export interface ReportOptions {
  /** The command that replays the run. */
  readonly command: string;
  readonly twice: boolean;
  readonly trace: boolean;
}

export function runAndReport(run: SimulationOptions, { command, twice, trace }: ReportOptions): SeedRun {
  const print = (ms: number, words: string): void => console.log(`${formatSimTime(ms)} ${words}`);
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
