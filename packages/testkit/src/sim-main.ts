import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';
import { InputError } from './input.ts';
import { simCommand } from './report.ts';
import { caseOptions } from './sim-case.ts';
import { caseFiles, loadCase, shrinkAndKeep } from './sim-cases.ts';
import { type SimOptions, simOptions } from './sim-options.ts';
import { runAndReport, runSeed, type SeedRun, seedOptions } from './sim-seeds.ts';
import { Totals } from './totals.ts';

/**
 * Entry point of `npm run sim`. Prints one line per seed, and a report with a replay command for each
 * failure.
 */

/** The worker has the same extension as this module, whether source or compiled. */
const workerFile = new URL(`./sim-worker${extname(import.meta.url)}`, import.meta.url);

/** The conventional exit code after SIGINT. */
const INTERRUPTED = 130;

/** Prints a run as text or JSON. */
function print({ text, result, ...rest }: SeedRun, { json }: SimOptions, file?: string): void {
  if (json) {
    console.log(JSON.stringify({ file, ...result, ...rest, report: rest.passed ? undefined : text }));
    return;
  }
  console.log(file === undefined ? text : `${file}\n${text}`);
}

async function runSeeds(options: SimOptions): Promise<void> {
  const totals = new Totals();
  const begunMs = performance.now();
  let isOver = false;
  const printTotals = (): void => {
    const words = totals.words(performance.now() - begunMs);
    if (options.json) console.error(words);
    else console.log(words);
  };
  const finish = (): never => {
    isOver = true;
    if (options.seeds > 1) printTotals();
    const shortfall = totals.shortfall();
    if (shortfall !== undefined) console.error(shortfall);
    process.exit(totals.failed > 0 || shortfall !== undefined ? 1 : 0);
  };
  const onResult = (at: number, run: SeedRun): void => {
    if (isOver) return;
    print(run, options);
    totals.add(run);
    if (run.passed) return;
    // A progress run has no fault schedule to shrink.
    if (options.shrink && run.checker !== '' && run.progress === undefined && totals.failed === 1) {
      shrinkAndKeep(seedOptions(at, options), options);
    }
    if (!options.goOn) finish();
  };
  if (options.workers === 1) {
    for (let at = 0; at < options.seeds; at++) onResult(at, await runSeed(at, options));
    finish();
  }
  // Print the totals even if the run is interrupted.
  process.once('SIGINT', () => {
    printTotals();
    process.exit(INTERRUPTED);
  });
  let next = 0;
  let open = 0;
  const giveNext = (worker: Worker): number => {
    if (next === options.seeds) return -1;
    open++;
    worker.postMessage(next);
    return next++;
  };
  for (let count = 0; count < options.workers; count++) {
    const worker = new Worker(workerFile, { workerData: options });
    let at = -1;
    worker.on('message', (run: SeedRun) => {
      open--;
      onResult(at, run);
      at = giveNext(worker);
      if (open === 0) finish();
    });
    worker.on('error', (error) => {
      console.error(error);
      process.exit(1);
    });
    at = giveNext(worker);
  }
}

function replay(path: string, options: SimOptions): never {
  let failed = 0;
  for (const file of caseFiles(path)) {
    const run = caseOptions(loadCase(file));
    const command = `${simCommand} --replay ${file}`;
    const outcome = runAndReport(run, { command, twice: options.twice, trace: options.trace });
    print(outcome, options, file);
    if (outcome.passed) continue;
    failed++;
    if (options.shrink && outcome.checker !== '') shrinkAndKeep(run, options);
    if (!options.goOn) break;
  }
  process.exit(failed > 0 ? 1 : 0);
}

async function main(options: SimOptions): Promise<void> {
  try {
    if (options.replay === undefined) await runSeeds(options);
    else replay(options.replay, options);
  } catch (error) {
    const isExpected = error instanceof InputError || (error instanceof Error && 'code' in error);
    console.error(isExpected ? error.message : error);
    process.exit(1);
  }
}

const options = simOptions(process.argv.slice(2));
if (options !== undefined) void main(options);
