// Compares Flotilla with other systems on this machine, one at a time, using the same workload.
//
//   npm run bench:compare -- [--callers 1,16,128,512,2048] [--seconds 5] [--rounds 3] [--only flotilla,etcd]
//                            [--warmup 15]
//
// Servers and callers share the machine. Rounds are interleaved because machine speed varies over time. The
// table shows medians over the rounds.
import { formatCount } from '../../../packages/base/src/index.ts';
import { runLoad } from '../../../packages/cli/src/bench/load.ts';
import { type BenchTarget, Operations } from '../../../packages/cli/src/bench/operations.ts';
import { seededRandom } from '../../../packages/cli/src/bench/random.ts';
import { type Workload, workloads } from '../../../packages/cli/src/bench/workloads.ts';
import { tableLines } from '../../../packages/cli/src/text/table.ts';
import { removeDirectories } from '../../../test/process/harness/resources.ts';
import { endAll } from '../../../test/process/harness/running.ts';
import { median, readOptions } from '../program.ts';
import { isInstalled, type Peer, processorMs, type RunningPeer } from './peer.ts';
import { peers } from './peers.ts';

const options = readOptions(
  'Runs the same puts and gets against Flotilla and the other systems that are installed, and prints a table.',
  {
    callers: { fallback: '1,16,128,512,2048', help: 'comma-separated concurrency levels' },
    seconds: { fallback: '5', help: 'duration of each measurement' },
    warmup: { fallback: '15', help: 'seconds of puts after a system has started' },
    rounds: { fallback: '3', help: 'runs of each system' },
    only: { fallback: peers.map(({ name }) => name).join(','), help: 'systems to measure' },
  },
);
const callersList = options.callers.split(',').map(Number);
const seconds = Number(options.seconds);
const rounds = Number(options.rounds);
const KEYS = 100_000;
const VALUE_BYTES = 128;
const WARMUP_SECONDS = 1;
/** Few callers produce many small commits, so the warm-up also gets the per-commit code JIT-compiled. */
const WARMUP_CALLERS = 16;
const MIXED_CALLERS = 512;

/** One group of lines in the table. */
interface Case {
  readonly name: string;
  readonly workload: Workload;
  readonly callers: number;
}

const mixed: Workload = { shares: { read: 95, write: 5 }, distribution: 'uniform' };
const cases: readonly Case[] = [
  ...callersList.map((callers) => ({ name: 'put', workload: workloads.put, callers })),
  ...callersList.map((callers) => ({ name: 'get', workload: workloads.get, callers })),
  { name: '95/5', workload: mixed, callers: MIXED_CALLERS },
];

interface Measured {
  readonly peer: string;
  readonly workload: string;
  readonly callers: number;
  readonly opsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Combined CPU time of servers and callers per operation. */
  readonly processorUs: number;
  readonly errors: number;
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function usedMs({ pids }: RunningPeer): number {
  const { user, system } = process.cpuUsage();
  return pids.reduce((sum, pid) => sum + processorMs(pid), (user + system) / 1000);
}

function operationsOf(workload: Workload): Operations {
  return new Operations({
    workload,
    distribution: workload.distribution,
    keys: KEYS,
    valueBytes: VALUE_BYTES,
  });
}

async function measure(peer: Peer, running: RunningPeer): Promise<Measured[]> {
  const refuse = (): never => {
    throw new Error('only puts and gets are compared');
  };
  const target: BenchTarget = {
    put: running.put,
    get: running.get,
    append: refuse,
    scan: refuse,
    transfer: refuse,
    watchedPut: refuse,
  };
  const found: Measured[] = [];
  const puts = operationsOf(workloads.put);
  await puts.preload(target, seededRandom(7));
  const warmup = {
    callers: WARMUP_CALLERS,
    rate: undefined,
    seconds: Number(options.warmup),
    warmupSeconds: 0,
  };
  await runLoad(warmup, puts, [target]);
  for (const { name, workload, callers } of cases) {
    const operations = operationsOf(workload);
    const load = { callers, rate: undefined, seconds: WARMUP_SECONDS, warmupSeconds: 0 };
    await runLoad(load, operations, [target]);
    const before = usedMs(running);
    const loaded = await runLoad({ ...load, seconds }, operations, [target]);
    found.push({
      peer: peer.name,
      workload: name,
      callers,
      opsPerSecond: Math.round(loaded.operations / loaded.seconds),
      p50Ms: loaded.latencies.percentileMs(50),
      p99Ms: loaded.latencies.percentileMs(99),
      processorUs: ((usedMs(running) - before) * 1000) / Math.max(1, loaded.operations),
      errors: loaded.errors,
    });
  }
  return found;
}

function report(all: readonly Measured[], present: readonly Peer[]): void {
  const columns = ['', 'callers', '', 'ops/s', 'to flotilla', 'p50 ms', 'p99 ms', 'CPU µs/op', 'errors'];
  const rows: string[][] = [];
  for (const { name: workload, callers } of cases) {
    const of = (peer: string, field: 'opsPerSecond' | 'p50Ms' | 'p99Ms' | 'processorUs' | 'errors'): number =>
      median(
        all
          .filter((each) => each.peer === peer && each.workload === workload && each.callers === callers)
          .map((each) => each[field]),
      );
    for (const { name } of present) {
      const ratio = of(name, 'opsPerSecond') / of('flotilla', 'opsPerSecond');
      rows.push([
        workload,
        String(callers),
        name,
        formatCount(of(name, 'opsPerSecond')),
        Number.isFinite(ratio) ? `x ${ratio.toFixed(2)}` : '',
        of(name, 'p50Ms').toFixed(2),
        of(name, 'p99Ms').toFixed(2),
        of(name, 'processorUs').toFixed(0),
        String(of(name, 'errors')),
      ]);
    }
  }
  const aligned = columns.map(
    (title, at) => ({ title, align: at === 0 || at === 2 ? 'left' : 'right' }) as const,
  );
  for (const line of tableLines(aligned, rows)) say(line);
  say('');
  for (const { name, how, lacks } of present)
    say(`${name}: ${how}${lacks === '' ? '' : `. Not the same: ${lacks}`}`);
}

const wanted = options.only.split(',');
const unknown = wanted.find((name) => !peers.some((peer) => peer.name === name));
if (unknown !== undefined) throw new Error(`--only: no system is called "${unknown}"`);
const chosen = peers.filter(({ name }) => wanted.includes(name));
const present = chosen.filter(({ program }) => program === undefined || isInstalled(program));
for (const { name, program } of chosen) {
  if (!present.some((peer) => peer.name === name)) say(`${name} is left out: ${program} is not installed`);
}
try {
  const all: Measured[] = [];
  for (let round = 1; round <= rounds; round++) {
    for (const peer of present) {
      process.stderr.write(`round ${round} of ${rounds}: ${peer.name}\n`);
      const running = await peer.start();
      all.push(...(await measure(peer, running)));
      if (running.remark !== undefined) say(`${peer.name}, round ${round}: ${await running.remark()}`);
      await running.stop();
      removeDirectories();
    }
  }
  report(all, present);
  say(JSON.stringify({ bench: 'compare', seconds, rounds, results: all }));
} finally {
  await endAll();
  removeDirectories();
}
