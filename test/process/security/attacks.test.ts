// @module-tag release
import { join } from 'node:path';
import { connect, type Db } from '@flotilla/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll, isAlive, Running } from '../../support/process/running.ts';
import { firstSeed as seed, sizeOf } from '../../support/seeds.ts';

// FLOTILLA_ATTACK_MEGABYTES: `npm run test:long` sends a gigabyte.
const megabytes = sizeOf('attacks');
/** The attacker's rate limit. Unlimited by default. */
const perSecond = Number(process.env.FLOTILLA_ATTACK_MEGABYTES_PER_SECOND ?? Number.POSITIVE_INFINITY);
/** Allowed memory growth per store. Covers in-flight buffers and delayed garbage collection. */
const GROWTH_MIB_MAX = 200;
const CALLERS = 8;

let cluster: Cluster;
beforeAll(async () => {
  cluster = await Cluster.start();
});
afterAll(async () => {
  await endAll();
  removeDirectories();
});

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Clients that continuously write and read back. Each stops at its first error. */
class BackgroundClients {
  readonly failures: string[] = [];
  readonly #db: Db;
  readonly #loops: Promise<void>[];
  #latencies: number[] = [];
  #stopping = false;

  constructor(db: Db) {
    this.#db = db;
    this.#loops = Array.from({ length: CALLERS }, (_, caller) =>
      this.#loop(caller).catch((error: Error) => {
        this.failures.push(error.message);
      }),
    );
  }

  /** Returns latency stats since the previous call. */
  latencies(): {
    readonly calls: number;
    readonly p50Ms: number;
    readonly p99Ms: number;
    readonly maxMs: number;
  } {
    const sorted = this.#latencies.sort((left, right) => left - right);
    this.#latencies = [];
    const at = (share: number) =>
      Math.round(10 * (sorted[Math.floor(share * (sorted.length - 1))] ?? 0)) / 10;
    return { calls: sorted.length, p50Ms: at(0.5), p99Ms: at(0.99), maxMs: at(1) };
  }

  /** Waits until `calls` more calls complete or one fails. */
  async more(calls: number): Promise<void> {
    const end = this.#latencies.length + calls;
    while (this.#latencies.length < end && this.failures.length === 0) await pause(20);
  }

  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all(this.#loops);
  }

  async #loop(caller: number): Promise<void> {
    for (let number = 0; !this.#stopping; number++) {
      const [key, value] = [`customer ${caller} ${number % 100}`, `${number}`];
      const begin = performance.now();
      await this.#db.put(key, value);
      expect((await this.#db.get(key))?.text()).toBe(value);
      this.#latencies.push(performance.now() - begin);
      await pause(5);
    }
  }
}

/** Reads the metric from the attacked port, which must still serve valid requests. */
async function residentMiB(address: string): Promise<number> {
  const text = await (await fetch(`http://${address}/metrics`)).text();
  return Number(/^process_resident_memory_bytes (\S+)$/m.exec(text)?.[1]) / 2 ** 20;
}

/**
 * A real attacker has its own machine, so this one gets only idle CPU time. The lowest nice level is not
 * enough: a store that wakes up would wait for the attacker's time slice to end.
 */
const idlePriorityCommand: readonly string[] =
  process.platform === 'linux' ? ['chrt', '--idle', '0'] : ['nice', '-n', '19'];

function attack(amount: number, clusterId: string): Promise<Readonly<Record<string, unknown>>> {
  const program = join(import.meta.dirname, '../../support/process/attacker.ts');
  const [file, ...args] = [
    ...idlePriorityCommand,
    process.execPath,
    '--conditions=flotilla-source',
    program,
    `${amount}`,
    `${perSecond}`,
    `${seed}`,
    clusterId,
    ...cluster.endpoints,
  ];
  return new Running(args, { file: file as string }).event('attacked');
}

test('garbage, oversized frames, and half-open and slow connections do not disrupt clients', {
  timeout: 120_000 + megabytes * 2_000,
}, async () => {
  // The timeout is long so that a busy disk on the test machine does not fail the test.
  await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  const clients = new BackgroundClients(db);
  // Warm up, so that the baseline includes one-time allocations.
  const { clusterId } = await db.admin.status();
  await attack(megabytes / 10, clusterId);
  const before = await Promise.all(cluster.endpoints.map(residentMiB));
  // The first `fetch` blocks this process and delays in-flight calls. Exclude them from the baseline.
  await clients.more(10 * CALLERS);
  clients.latencies();
  // Take about as many samples as during a short attack, so that the p99 values are comparable.
  await clients.more(megabytes > 100 ? 4_000 : 1_000);
  const calm = clients.latencies();
  const report = await attack(megabytes, clusterId);
  const attacked = clients.latencies();
  await clients.stop();
  const after = await Promise.all(cluster.endpoints.map(residentMiB));
  console.log(JSON.stringify({ report, before, after, calm, attacked }));
  expect(clients.failures).toEqual([]);
  expect(attacked.calls).toBeGreaterThan(0);
  for (const { pid } of cluster.stores) expect(isAlive(pid)).toBe(true);
  const grown = after.map((mib, at) => mib - (before[at] as number));
  expect(Math.max(...grown)).toBeLessThan(GROWTH_MIB_MAX);
  // New clients can still connect.
  await using late = await connect({ endpoints: cluster.endpoints });
  await late.put('late', 'welcome');
});
