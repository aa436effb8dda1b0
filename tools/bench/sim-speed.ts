// Measures simulator speed in simulated seconds per CPU second, including checks.
//
//   node tools/bootstrap.mjs tools/bench/sim-speed.ts [--seeds 4] [--first 1] [--seconds 60] [--functions 0]
//                                                     [--callers 2] [--burst 32] [--think 60]
//
// Each seed runs 5 stores, 3 initial groups and 10 clients, with faults, shard moves and all checks. Each
// caller issues 32 calls in one turn and then pauses, for a total of just over 300 calls per simulated
// second. `--callers 8 --burst 1 --think 50` models sequential callers, which cost several times as much per
// call.
//
// CPU time is used because it is independent of other load; it includes garbage collector threads. One seed
// runs first as a warm-up.
//
// Half of the seeds then run again under the V8 profiler. A sample is attributed to the checks if any frame
// on its stack belongs to one. `--functions N` lists the N functions with the highest self time.
import { type Profiler, Session } from 'node:inspector';
import { type SimulationResult, simulate } from '../../packages/testkit/src/index.ts';
import { readOptions } from './lib/program.ts';

/** Source paths of code that only inspects the stores and the history. */
const CHECKS = [
  '/testkit/src/checkers/',
  '/testkit/src/world/state-digests',
  '/testkit/src/world/store-watch',
];
const PARTS = /\/packages\/([a-z]+)\/src\//;
const MS = 1_000;

const options = readOptions('Prints simulated seconds per CPU second, and a profile of the CPU time.', {
  seeds: { fallback: '4', help: 'clusters' },
  first: { fallback: '1', help: 'the first seed' },
  seconds: { fallback: '60', help: 'simulated time per cluster' },
  functions: { fallback: '0', help: 'number of most expensive functions to list' },
  callers: { fallback: '2', help: 'callers per client' },
  burst: { fallback: '32', help: 'calls that a caller begins in one turn' },
  think: { fallback: '60', help: 'pause between bursts, in ms' },
});
const SHAPE = {
  stores: 5,
  groups: 3,
  clients: 10,
  workersPerClient: Number(options.callers),
  burst: Number(options.burst),
  thinkMs: Number(options.think),
  movesMs: 2_000,
} as const;
const seeds = Number(options.seeds);
const first = Number(options.first);
const seconds = Number(options.seconds);

function run(seed: number): SimulationResult {
  const result = simulate({ ...SHAPE, seed, seconds });
  if (result.failure === undefined) return result;
  throw new Error(`seed ${seed} failed`, { cause: result.failure });
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / MS;
}

function measure(): void {
  let virtualMs = 0;
  let operations = 0;
  let events = 0;
  let totalMs = 0;
  for (let seed = first; seed < first + seeds; seed++) {
    const beginMs = cpuMs();
    const result = run(seed);
    const tookMs = cpuMs() - beginMs;
    virtualMs += result.virtualMs;
    operations += result.operations;
    events += result.events;
    totalMs += tookMs;
    console.log(
      `seed ${String(seed).padStart(4)}: ${(result.virtualMs / tookMs).toFixed(1).padStart(5)} x, ` +
        `${(result.virtualMs / MS).toFixed(1).padStart(5)} s in ${(tookMs / MS).toFixed(2)} s, ` +
        `${result.operations} operations, ${result.faults} faults, ${result.moves.done} moves, ${result.hash}`,
    );
  }
  console.log(`simulated seconds per CPU second  ${(virtualMs / totalMs).toFixed(1)}`);
  // There is no load during bootstrap or after the last fault.
  console.log(`operations per second of load     ${Math.round(operations / (seeds * seconds))}`);
  console.log(`operations per CPU second         ${Math.round((operations / totalMs) * MS)}`);
  console.log(`events per CPU second             ${Math.round((events / totalMs) * MS)}`);
}

/** Runs `work` under the profiler. An in-process inspector session invokes its callbacks synchronously. */
function profiled(work: () => void): readonly Profiler.ProfileNode[] {
  const session = new Session();
  session.connect();
  session.post('Profiler.enable');
  session.post('Profiler.setSamplingInterval', { interval: 500 });
  session.post('Profiler.start');
  work();
  let nodes: readonly Profiler.ProfileNode[] = [];
  session.post('Profiler.stop', (failure, { profile }) => {
    if (failure !== null) throw failure;
    nodes = profile.nodes;
  });
  session.disconnect();
  return nodes;
}

function printProfile(nodes: readonly Profiler.ProfileNode[]): void {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const parts = new Map<string, number>();
  const functions = new Map<string, number>();
  let total = 0;
  let checks = 0;
  const add = (counts: Map<string, number>, name: string, hits: number): void => {
    counts.set(name, (counts.get(name) ?? 0) + hits);
  };
  const visit = (node: Profiler.ProfileNode, isCheck: boolean): void => {
    const { callFrame, hitCount = 0, children = [] } = node;
    const { url, functionName, lineNumber } = callFrame;
    const isOne = isCheck || CHECKS.some((part) => url.includes(part));
    total += hitCount;
    if (isOne) checks += hitCount;
    const part = PARTS.exec(url)?.[1] ?? (functionName === '(garbage collector)' ? 'collector' : 'engine');
    add(parts, part, hitCount);
    const place = url === '' ? '' : ` ${url.slice(url.lastIndexOf('/') + 1)}:${lineNumber + 1}`;
    add(functions, `${functionName}${place}`, hitCount);
    for (const id of children) visit(byId.get(id) as Profiler.ProfileNode, isOne);
  };
  visit(nodes[0] as Profiler.ProfileNode, false);
  const print = (counts: ReadonlyMap<string, number>, most: number): void => {
    const sorted = [...counts].sort((left, right) => right[1] - left[1]).slice(0, most);
    for (const [name, hits] of sorted)
      console.log(`  ${((100 * hits) / total).toFixed(1).padStart(5)} %  ${name}`);
  };
  console.log(`checks, with all that they call   ${((100 * checks) / total).toFixed(1)} %`);
  console.log('time of each package by itself');
  print(parts, parts.size);
  print(functions, Number(options.functions));
}

run(first);
measure();
const nodes = profiled(() => {
  for (let seed = first; seed < first + Math.ceil(seeds / 2); seed++) run(seed);
});
printProfile(nodes);
