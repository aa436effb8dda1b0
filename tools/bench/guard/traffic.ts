// Measures the puts per virtual second of ordinary traffic. Work takes no virtual time, so no store is saturated, and a lower
// rate means that something makes the writers wait.
import type { Db } from '../../../packages/client/src/index.ts';
import { type TestCluster, testCluster } from '../../../packages/testkit/src/index.ts';

export type Rates = Record<string, number>;

/** Starts a light client, and returns the step that it repeats twice a second. */
type Neighbour = (db: Db) => Promise<() => unknown>;

interface Traffic {
  readonly clients: number;
  readonly callersPerClient: number;
  readonly valueBytes: number;
  readonly warmUpMs: number;
  readonly measuredMs: number;
  readonly neighbour?: Neighbour;
}

const NEIGHBOUR_PAUSE_MS = 500;
const SYNC_MS_MAX = 10;
const SYNC_CHANGE_MS = 3;

const probe: Neighbour = async (db) => () => db.get('config');

const lockHolder: Neighbour = async (db) => {
  const lock = await db.lock('job', { ttl: 2_000 });
  return () => lock.signal.throwIfAborted();
};

/** Changes a key that the writer does not use, and waits for the event. */
const watcher: Neighbour = async (db) => {
  const watch = db.watch({ key: 'config' });
  await watch.ready;
  const events = watch[Symbol.asyncIterator]();
  return () => Promise.all([events.next(), db.put('config', 'changed')]);
};

/** Few large puts load a window as much as many small ones, and are cheaper to simulate. */
const writer: Traffic = {
  clients: 1,
  callersPerClient: 64,
  valueBytes: 1_024,
  warmUpMs: 700,
  measuredMs: 1_000,
};

const TRAFFIC: Readonly<Record<string, Traffic>> = {
  'a writer alone': writer,
  'a writer beside a probe': { ...writer, neighbour: probe },
  'a writer beside a lock holder': { ...writer, neighbour: lockHolder },
  'a writer beside a watcher': { ...writer, neighbour: watcher },
  '200 small clients': { clients: 200, callersPerClient: 1, valueBytes: 128, warmUpMs: 300, measuredMs: 500 },
};

/** Flow control must not take the varying latency of real disks for a queue. */
function varySyncs(cluster: TestCluster): Promise<void> {
  const ms = 1 + Math.floor(cluster.random() * SYNC_MS_MAX);
  for (const store of cluster.stores) cluster.slowDisk(store, ms);
  return cluster.advance(SYNC_CHANGE_MS);
}

/** Rejects if any call fails. */
async function rateOf(cluster: TestCluster, traffic: Traffic): Promise<number> {
  const writers = Array.from({ length: traffic.clients }, () => cluster.client());
  const neighbourStep = await traffic.neighbour?.(cluster.client());
  const value = new Uint8Array(traffic.valueBytes);
  let puts = 0;
  let isOver = false;
  const repeat = async (step: () => Promise<unknown>): Promise<void> => {
    while (!isOver) await step();
  };
  const measure = async (): Promise<number> => {
    await cluster.advance(traffic.warmUpMs);
    puts = 0;
    await cluster.advance(traffic.measuredMs);
    isOver = true;
    return Math.round((1_000 * puts) / traffic.measuredMs);
  };
  const [rate] = await Promise.all([
    measure(),
    repeat(() => varySyncs(cluster)),
    repeat(() => Promise.all([neighbourStep?.(), cluster.advance(NEIGHBOUR_PAUSE_MS)])),
    ...writers
      .flatMap((db) => Array.from({ length: traffic.callersPerClient }, () => db))
      .map((db, caller) => repeat(() => db.put(`key/${caller}`, value).then(() => puts++))),
  ]);
  return rate;
}

export async function measureRates(): Promise<Rates> {
  const rates: Rates = {};
  for (const [name, traffic] of Object.entries(TRAFFIC)) {
    using cluster = testCluster({ seed: 1, groups: 1, shards: 2, record: false });
    rates[name] = await cluster.run(() => rateOf(cluster, traffic));
  }
  return rates;
}
