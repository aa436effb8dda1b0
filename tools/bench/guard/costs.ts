// Counts frames, wire bytes, log commits and allocated heap bytes per call, for stores, clients and simulator combined.
// A simulated three-store cluster runs the production code on a fixed series of calls.
import { utf8Encode } from '../../../packages/base/src/index.ts';
import { ReadOperation, WriteOperation } from '../../../packages/client/src/core/index.ts';
import { flushLimits } from '../../../packages/storage/src/limits.ts';
import { type SimClient, SimCluster } from '../../../packages/testkit/src/internal.ts';
import { type AuthChange, limits } from '../../../packages/wire/src/index.ts';

/** A seed selects disk and network latencies. One extra frame changes a single run's batching by up to 6 %. */
const SEEDS = [1, 2, 3, 4, 5];
const KEYS = 10_000;
const VALUE = new Uint8Array(128).fill(7);
const TIMEOUT_MS = 60_000;

interface Workload {
  readonly kind: 'put' | 'get';
  readonly clients: number;
  /** In total, divided among the clients. */
  readonly callers: number;
  readonly calls: number;
}

/** Each workload runs twice: first as a warm-up, then measured. Clients stay connected, so those with many come last. */
const WORKLOADS: Readonly<Record<string, Workload>> = {
  'put, 1 caller': { kind: 'put', clients: 1, callers: 1, calls: 1_000 },
  'put, 128 callers': { kind: 'put', clients: 1, callers: 128, calls: 12_800 },
  'get, 128 callers': { kind: 'get', clients: 1, callers: 128, calls: 12_800 },
  'put, 200 clients': { kind: 'put', clients: 200, callers: 200, calls: 2_000 },
  'get, 200 clients': { kind: 'get', clients: 200, callers: 200, calls: 2_000 },
};
const USER = 'c1';

const measures = ['frames', 'wire bytes', 'log commits', 'heap bytes'] as const;
type Cost = Record<(typeof measures)[number], number>;
/** By workload and measure. */
export type Costs = Record<string, Record<string, number>>;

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

function addClientAs(cluster: SimCluster, name: string, user: string): SimClient {
  cluster.world.hub.credentials.set(name, { kind: 'certificate', id: user, isTrusted: true });
  return cluster.addClient(name);
}

/** Adds a user with one prefix for each hundred keys. */
function enableRoles(cluster: SimCluster): void {
  const prefixes = Array.from({ length: KEYS / 100 }, (_, at) =>
    utf8Encode(`key-${String(at).padStart(10, '0')}`).toHex(),
  );
  const changes: AuthChange[] = [
    { action: 'addRole', role: { name: 'app', read: prefixes, write: prefixes } },
    { action: 'addUser', user: { name: USER, roles: ['app'], certificates: [USER], tokens: [] } },
    { action: 'addUser', user: { name: 'root', roles: ['admin'], certificates: ['root'], tokens: [] } },
    { action: 'enable' },
  ];
  const root = addClientAs(cluster, 'root', 'root');
  for (const change of changes) {
    const problem = cluster.ask(root, 'changeAuth', { change }, TIMEOUT_MS);
    if (problem !== undefined) throw new Error(`${change.action} failed: ${problem}`);
  }
  root.close();
}

class MeasuredCluster {
  readonly #cluster: SimCluster;
  readonly #hasRoles: boolean;
  readonly #clients: SimClient[] = [];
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
    this.#hasRoles = hasRoles;
    if (hasRoles) enableRoles(this.#cluster);
  }

  #client(at: number): SimClient {
    const name = `c${at + 1}`;
    this.#clients[at] ??= this.#hasRoles
      ? addClientAs(this.#cluster, name, USER)
      : this.#cluster.addClient(name);
    return this.#clients[at];
  }

  /** Runs closed-loop callers until `calls` calls have completed. */
  run({ kind, clients, callers, calls }: Workload): void {
    let left = calls;
    let open = 0;
    const startCaller = ({ core }: SimClient): void => {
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
      begin();
    };
    for (let caller = 0; caller < callers; caller++) startCaller(this.#client(caller % clients));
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
export function measureCosts(hasRoles: boolean): Costs {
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
