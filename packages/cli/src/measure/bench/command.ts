import { writeFileSync } from 'node:fs';
import { formatChoices, formatCount, plural, quote, usingFile } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { durationText, resolvePath } from '@flotilla/server/texts';
import { integerIn, integerOf, oneOf, type Parser } from '../../framework/arguments.ts';
import { type Context, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure, ExitCode, failureOf, QuietExit } from '../../framework/failure.ts';
import type { Flags, OptionsOf } from '../../framework/flags.ts';
import { durationOf } from '../../framework/globals.ts';
import { CONNECTION_FLAGS } from '../../framework/inapplicable-flags.ts';
import type { Output } from '../../framework/output.ts';
import { untilSignal } from '../../framework/signals/until-signal.ts';
import { tableLines } from '../../framework/text/table.ts';
import { distributions } from './key-choice.ts';
import type { LoadPlan, Second } from './load.ts';
import type { BenchTarget, OperationsPlan } from './operations.ts';
import { readBenchFile } from './read-file.ts';
import type { BenchFile, BenchResult } from './result.ts';
import { setupOf } from './setup.ts';
import { transfer } from './transfer.ts';
import { WatchedPuts } from './watched-puts.ts';
import { needsPreload, type Workload, type WorkloadName, workloads } from './workloads.ts';

const CALLERS_MAX = 65_536;
const RATE_MAX = 10_000_000;
const CONNECTIONS_MAX = 256;
/** Warm-up plus duration must fit in a timer: a delay above 596 hours fires immediately. */
const TIME_MS_MAX = 240 * 3_600_000;

const workloadNames = Object.keys(workloads) as WorkloadName[];

function secondsFrom(leastMs: number): Parser<number> {
  return (text, flag) => {
    const ms = durationOf(text, flag);
    if (ms >= leastMs && ms <= TIME_MS_MAX) return ms / 1000;
    const range = `${durationText(leastMs)} to ${durationText(TIME_MS_MAX)}`;
    throw new CommandFailure(`${flag}: ${quote(text)} is out of range: use ${range}`);
  };
}

function workloadOf({ workload: name, reads: read }: BenchOptions): Workload {
  const workload = workloads[name];
  if (read === undefined) return workload;
  if (name !== 'mix') throw new CommandFailure('--reads requires --workload mix');
  return { ...workload, shares: { read, write: 100 - read } };
}

function operationsOf(options: BenchOptions): OperationsPlan {
  const workload = workloadOf(options);
  return {
    workload,
    distribution: options.distribution ?? workload.distribution,
    keys: integerOf(options.keys, '--keys', workload === workloads.txn ? 2 : 1, 10_000_000),
    valueBytes: options.valueSize,
  };
}

function loadOf(options: BenchOptions): LoadPlan {
  return {
    callers: options.callers,
    rate: options.rate,
    seconds: options.duration,
    warmupSeconds: options.warmup,
  };
}

function targetOf(database: Db, { globals }: Context): BenchTarget {
  const watched = new WatchedPuts(database, globals.timeoutMs);
  return {
    put: (key, value) => database.put(key, value),
    get: (key) => database.get(key, globals.read),
    append: (key, value) => database.append(key, value),
    scan: async (prefix) => {
      for await (const _ of database.scan({ prefix, ...globals.read }));
    },
    transfer: (from, to) => transfer(database, from, to),
    watchedPut: (key, value) => watched.put(key, value),
  };
}

async function compare(output: Output, [before, after]: readonly [string, string]): Promise<void> {
  const { compareRows } = await import('./result.ts');
  const files = [await readBenchFile(before, 'compared'), await readBenchFile(after, 'compared')] as const;
  for (const field of ['workload', 'callers'] as const) {
    const [then, now] = files.map(({ result }) => result[field]);
    if (then !== now)
      output.note(`warning: these runs differ in their ${field}: ${then} before, ${now} after`);
  }
  if (output.json) return output.value({ before: files[0].result, after: files[1].result });
  const columns = [
    { title: '' },
    ...[before, after, ''].map((title) => ({ title, align: 'right' as const })),
  ];
  for (const line of tableLines(columns, compareRows(...files))) await output.line(line);
}

function secondText({ number, operations, errors, latencies }: Second): string {
  const [half, most] = [latencies.percentileMs(50).toFixed(1), latencies.percentileMs(99).toFixed(1)];
  const failed = errors > 0 ? `, ${plural(errors, 'error')}` : '';
  return `${number} s: ${plural(operations, 'operation')}${failed}, p50 ${half} ms, p99 ${most} ms`;
}

function resultText(result: BenchResult): string {
  const { workload, callers, seconds, operations, errors, opsPerSecond } = result;
  const latency = [
    ['p50', result.p50Ms],
    ['p99', result.p99Ms],
    ['p99.9', result.p999Ms],
    ['max', result.maxMs],
  ].map(([name, ms]) => `${name} ${(ms as number).toFixed(2)} ms`);
  return (
    `${workload}, ${callers} callers, ${seconds.toFixed(1)} s: ${formatCount(operations)} operations, ` +
    `${formatCount(opsPerSecond)}/s, ${formatCount(errors)} errors; ${latency.join(', ')}`
  );
}

function stopped(how: string): CommandFailure {
  return new CommandFailure(`the benchmark was stopped ${how}`, ExitCode.refused, 'FLOTILLA_ABORTED');
}

const benchFlags = {
  workload: [
    '--workload <name>',
    formatChoices(workloadNames),
    { default: 'put', parse: oneOf(workloadNames) },
  ],
  callers: [
    '--callers <n>',
    'maximum concurrent operations',
    { default: '128', parse: integerIn(1, CALLERS_MAX) },
  ],
  rate: [
    '--rate <n>',
    'operations per second; latency is measured from the scheduled start (default: no limit)',
    { parse: integerIn(1, RATE_MAX) },
  ],
  duration: ['--duration <time>', 'duration of the measurement', { default: '10s', parse: secondsFrom(100) }],
  warmup: [
    '--warmup <time>',
    'warm-up time before the measurement',
    { default: '2s', parse: secondsFrom(0) },
  ],
  reads: [
    '--reads <percent>',
    'percentage of reads, with --workload mix (default: 50)',
    { parse: integerIn(0, 100) },
  ],
  distribution: [
    '--distribution <name>',
    `key distribution: ${formatChoices(distributions)} (default: set by the workload)`,
    { parse: oneOf(distributions) },
  ],
  keys: [
    '--keys <n>',
    'number of 16-byte keys, all starting with bench-; not deleted afterwards',
    { default: '100000' },
  ],
  valueSize: [
    '--value-size <bytes>',
    'value size; an append adds at most 8 bytes',
    { default: '128', parse: integerIn(0, 1_048_576) },
  ],
  connections: [
    '--connections <n>',
    'number of clients to spread the callers over',
    { default: '1', parse: integerIn(1, CONNECTIONS_MAX) },
  ],
  out: ['--out <file>', 'also write the result and latency histogram to a file'],
  compare: ['--compare <before,after>', 'compare two files written by --out instead of running'],
} as const satisfies Flags;
type BenchOptions = OptionsOf<typeof benchFlags>;

export const benchCommand = defineCommand({
  usage: 'bench',
  summary: 'measure throughput and latency, at full speed or at a fixed rate',
  examples: ['bench --callers 128 --duration 10s', 'bench --workload ycsb-b --rate 5000 --json'],
  flags: benchFlags,
  takesReadLevel: true,
  inapplicable: (_, { compare }) => [
    compare !== undefined && [
      [...Object.keys(benchFlags).filter((name) => name !== 'compare'), ...CONNECTION_FLAGS],
      'with --compare',
    ],
  ],
  async run(context, _args, options) {
    const { output } = context;
    if (options.compare !== undefined) {
      const [before, after, more] = options.compare.split(',');
      if (before === undefined || after === undefined || more !== undefined) {
        throw new CommandFailure('--compare: specify two comma-separated files');
      }
      return compare(output, [before, after]);
    }
    const [operationsPlan, load] = [operationsOf(options), loadOf(options)];
    const [{ Operations }, { runLoad }, { resultOf }] = await Promise.all([
      import('./operations.ts'),
      import('./load.ts'),
      import('./result.ts'),
    ]);
    const databases = [];
    for (let made = 0; made < options.connections; made++) databases.push(await context.database());
    const targets = databases.map((database) => targetOf(database, context));
    const operations = new Operations(operationsPlan);
    if (needsPreload(operationsPlan.workload)) {
      output.note(`preloading ${plural(operationsPlan.keys, 'key')}`);
      await operations.preload(targets[0] as BenchTarget);
    }
    if (load.warmupSeconds > 0) output.note(`warming up for ${load.warmupSeconds} s`);
    let hasReportedError = false;
    const { loaded, wasStopped } = await untilSignal(async (signal) => {
      const loaded = await runLoad(load, operations, targets, {
        signal,
        onSecond: (second) => output.note(secondText(second)),
        onError: (error) => {
          if (!hasReportedError) output.note(`first error: ${failureOf(error).report.message}`);
          hasReportedError = true;
        },
      });
      return { loaded, wasStopped: signal.aborted };
    });
    if (loaded.seconds === 0) throw stopped('by a signal during warm-up: nothing was measured');
    if (loaded.unsent > 0) {
      output.note(
        `${plural(loaded.unsent, 'scheduled operation')} found no free caller: the latencies include the wait until the end`,
      );
    }
    const result = resultOf(options.workload, load.callers, loaded);
    // Print first, so that the result is not lost if the file cannot be written.
    await (output.json ? output.value(result) : output.line(resultText(result)));
    await output.flush();
    if (options.out !== undefined) {
      // The result is worth keeping even if the cluster no longer answers.
      const config = await databases[0]?.admin.config().catch(() => undefined);
      const status = config && (await databases[0]?.admin.status().catch(() => undefined));
      const setup = config && setupOf(config, status, operationsPlan, load);
      const file: BenchFile = { result, setup, latencies: loaded.latencies.encode() };
      const path = resolvePath(options.out);
      usingFile(path, () => writeFileSync(path, `${JSON.stringify(file, undefined, 2)}\n`));
    }
    if (result.operations === 0 && result.errors > 0) throw new QuietExit(ExitCode.unavailable);
    if (wasStopped) throw stopped('by a signal: the result is partial');
  },
});
