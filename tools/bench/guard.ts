// Measures the cost of an operation in units that are independent of machine speed and load.
//
//   npm run bench:guard [-- --update | --roles]
//
// A simulated three-store cluster runs the production code deterministically on a fixed series of calls. The
// program counts frames, wire bytes, log commits and allocated heap bytes per call, for stores, client and
// simulator combined, averaged over five seeds. V8 runs in predictable mode and does not collect garbage
// during a measurement, so allocations are repeatable too.
//
// Exits with 1 if a count exceeds the baseline in tools/bench/guard.json by more than 3 %. `--update`
// rewrites the baseline; explain the change in the commit.
// `--roles` instead compares a user who is limited to 100 prefixes with a cluster without users, and allows 5 %.
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { hexEncode, utf8Encode } from '../../packages/base/src/index.ts';
import { ReadOperation, WriteOperation } from '../../packages/client/src/core/index.ts';
import { flushLimits } from '../../packages/storage/src/limits.ts';
import { type SimClient, SimCluster } from '../../packages/testkit/src/internal.ts';
import { type AuthChange, limits } from '../../packages/wire/src/index.ts';
import { readOptions } from './lib/program.ts';

const BASELINE = fileURLToPath(new URL('guard.json', import.meta.url));
const GROWTH_MAX = 0.03;
const ROLES_GROWTH_MAX = 0.05;
/** A seed selects disk and network latencies. One extra frame changes a single run's batching by up to 6 %. */
const SEEDS = [1, 2, 3, 4, 5];
const KEYS = 10_000;
const VALUE = new Uint8Array(128).fill(7);
const TIMEOUT_MS = 60_000;
/** Each workload runs twice: first as a warm-up, then measured. */
const WORKLOADS = {
  'put, 1 caller': { kind: 'put', callers: 1, calls: 1_000 },
  'put, 128 callers': { kind: 'put', callers: 128, calls: 12_800 },
  'get, 128 callers': { kind: 'get', callers: 128, calls: 12_800 },
} as const;

type Workload = (typeof WORKLOADS)[keyof typeof WORKLOADS];

const measures = ['frames', 'wire bytes', 'log commits', 'heap bytes'] as const;
type Cost = Record<(typeof measures)[number], number>;
type Costs = Record<string, Cost>;

class Put extends WriteOperation {
  readonly settled: () => void;

  constructor(done: () => void) {
    super();
    this.settled = done;
    this.value = VALUE;
  }
}

class Get extends ReadOperation {
  readonly settled: () => void;

  constructor(done: () => void) {
    super();
    this.settled = done;
  }
}

/** Makes the client a user with one prefix for each hundred keys. */
function enableRoles(cluster: SimCluster, client: string): void {
  for (const id of ['root', client])
    cluster.world.hub.credentials.set(id, { kind: 'certificate', id, isTrusted: true });
  const prefixes = Array.from({ length: KEYS / 100 }, (_, at) =>
    hexEncode(utf8Encode(`key-${String(at).padStart(10, '0')}`)),
  );
  const changes: AuthChange[] = [
    { action: 'addRole', role: { name: 'app', read: prefixes, write: prefixes } },
    { action: 'addUser', user: { name: client, roles: ['app'], certificates: [client], tokens: [] } },
    { action: 'addUser', user: { name: 'root', roles: ['admin'], certificates: ['root'], tokens: [] } },
    { action: 'enable' },
  ];
  const root = cluster.addClient('root');
  for (const change of changes) {
    const problem = cluster.ask(root, 'changeAuth', { change }, TIMEOUT_MS);
    if (problem !== undefined) throw new Error(`${change.action} failed: ${problem}`);
  }
  root.close();
}

class MeasuredCluster {
  readonly #cluster: SimCluster;
  readonly #client: SimClient;
  readonly #keys = Array.from({ length: KEYS }, (_, at) => utf8Encode(`key-${String(at).padStart(12, '0')}`));
  #called = 0;

  constructor(seed: number, hasRoles: boolean) {
    const pieceBytes = limits.importPieceBytes;
    this.#cluster = new SimCluster(seed, {
      stores: 3,
      groups: 2,
      shards: 16,
      tuning: {},
      pieceBytes,
      checkpointMs: flushLimits.paceMs,
    });
    this.#cluster.bootstrap();
    if (hasRoles) enableRoles(this.#cluster, 'c1');
    this.#client = this.#cluster.addClient('c1');
  }

  /** Runs closed-loop callers until `calls` calls have completed. */
  run({ kind, callers, calls }: Workload): void {
    const { core } = this.#client;
    let left: number = calls;
    let open = 0;
    function next(this: Put | Get): void {
      if (this.failure !== undefined) throw new Error(this.failure.message);
      open--;
      begin();
    }
    const begin = (): void => {
      if (left === 0) return;
      left--;
      open++;
      const operation = kind === 'put' ? new Put(next) : new Get(next);
      operation.key = this.#keys[(this.#called++ * 7_919) % KEYS] as Uint8Array;
      operation.deadlineMs = core.deadlineMs(TIMEOUT_MS);
      core.submit(operation);
    };
    for (let caller = 0; caller < callers; caller++) begin();
    if (!this.#cluster.world.waitFor(() => left === 0 && open === 0, TIMEOUT_MS)) {
      throw new Error(`${open} of ${calls} calls had no answer after ${TIMEOUT_MS} ms of virtual time`);
    }
  }

  counts(): Cost {
    const { frames, bytes } = this.#cluster.world.events.delivered;
    const commits = this.#cluster.stores.map(({ node }) => node?.host.stats().logSyncMs.count ?? 0);
    return {
      frames,
      'wire bytes': bytes,
      'log commits': commits.reduce((sum, count) => sum + count, 0),
      'heap bytes': process.memoryUsage().heapUsed,
    };
  }
}

/** Returns the mean cost per call over all seeds. */
function measure(hasRoles: boolean): Costs {
  const costs: Costs = {};
  for (const seed of SEEDS) {
    const guarded = new MeasuredCluster(seed, hasRoles);
    for (const [name, workload] of Object.entries(WORKLOADS)) {
      guarded.run(workload);
      globalThis.gc?.();
      const before = guarded.counts();
      guarded.run(workload);
      const after = guarded.counts();
      const mean = (of: keyof Cost): number => {
        const share = (after[of] - before[of]) / workload.calls / SEEDS.length;
        return Number(((costs[name]?.[of] ?? 0) + share).toPrecision(5));
      };
      costs[name] = Object.fromEntries(measures.map((of) => [of, mean(of)])) as Cost;
    }
  }
  return costs;
}

/** Measures in a child process without background compilation or garbage collection. */
function measureInChild(...more: string[]): Costs {
  const flags = ['--predictable', '--min-semi-space-size=1024', '--max-semi-space-size=1024', '--expose-gc'];
  const args = [...process.execArgv, ...flags, fileURLToPath(import.meta.url), '--measure', ...more];
  const { stdout, stderr, status } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`the measuring process ended with ${status}: ${stderr}`);
  return JSON.parse(stdout);
}

function compare(now: Costs, baseline: Costs, growthMax = GROWTH_MAX): boolean {
  let hasGrown = false;
  for (const [name, cost] of Object.entries(now)) {
    console.log(name);
    for (const of of measures) {
      const was = baseline[name]?.[of];
      const change = was === undefined || cost[of] === was ? 0 : cost[of] / was - 1;
      const isMore = change > growthMax;
      hasGrown ||= isMore;
      const versus = was === undefined ? 'no baseline' : `baseline ${was}, ${(change * 100).toFixed(1)} %`;
      console.log(
        `  ${of.padEnd(12)}${String(cost[of]).padStart(8)} a call  (${versus})${isMore ? '  MORE' : ''}`,
      );
    }
  }
  return hasGrown;
}

const options = readOptions(
  'Counts what a call costs on virtual time, and fails if that has grown beyond the baseline.',
  {
    update: { fallback: false, help: 'save the current counts as the baseline' },
    json: { fallback: false, help: 'print the counts and the baseline as JSON, without a verdict' },
    roles: { fallback: false, help: 'compare the counts with and without access control' },
    measure: { fallback: false, help: 'only count, in this process, and print JSON' },
  },
);
if (options.measure) {
  process.stdout.write(JSON.stringify(measure(options.roles)));
} else if (options.roles) {
  if (compare(measureInChild('--roles'), measureInChild(), ROLES_GROWTH_MAX)) process.exitCode = 1;
} else if (options.json) {
  console.log(
    JSON.stringify({ now: measureInChild(), baseline: JSON.parse(readFileSync(BASELINE, 'utf8')) }),
  );
} else {
  const now = measureInChild();
  if (options.update) writeFileSync(BASELINE, `${JSON.stringify(now, undefined, 2)}\n`);
  const hasGrown = compare(now, JSON.parse(readFileSync(BASELINE, 'utf8')));
  if (hasGrown) {
    console.log(
      'An operation costs more than before. If that is worth it, say why in the commit, with --update.',
    );
    process.exitCode = 1;
  }
}
