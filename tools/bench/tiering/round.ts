import { join } from 'node:path';
import { must } from '../../../packages/base/src/index.ts';
import { randomValue } from '../../../packages/cli/src/measure/bench/random.ts';
import { connect, type Db } from '../../../packages/client/src/index.ts';
import { Cluster, type ClusterOptions } from '../../../test/support/process/cluster.ts';
import { Destination } from '../../../test/support/process/destination.ts';
import { runS3Server } from '../../../test/support/process/s3-server.ts';
import { settled } from '../../../test/support/process/shards.ts';
import { COLD_PREFIX, type TierData, VALUE_BYTES } from '../../../test/support/process/tier-data.ts';
import { pause, until } from '../../../test/support/process/waits.ts';
import { closedLoop, type Step } from '../lib/closed-loop.ts';
import { median, progress } from '../lib/program.ts';
import { allocatedBytes, metricsOf } from '../lib/vitals.ts';

/** Of all stores. */
export interface DiskBytes {
  readonly state: number;
  readonly total: number;
}

/** Calls per second. */
interface Rates {
  readonly gets: number;
  readonly puts: number;
}

export interface Round {
  readonly disk: DiskBytes;
  /** The bytes in the destination, relative to the cold bytes. */
  readonly overhead: number;
  readonly coldGet: Readonly<Record<'requests' | 'ms' | 'directMs' | 'hotMs', number>>;
  readonly rates: Readonly<Record<'local' | 'tiered' | 'down', Rates>>;
  readonly joinMs: Readonly<Record<'local' | 'tiered', number>>;
  readonly offloadMs: number;
}

const CALLERS = 64;
const COLD_GETS = 1_000;
/** Each follows a measurement with the destination up. */
const OUTAGES = 3;
/** The group that joins. `flotilla dev` starts with two. */
const GID = 3;
const TIMEOUT_MS = 600_000;
/** An object is not deleted before this time, and only after as long a grace period. */
const UPLOAD_TIMEOUT_MS = 5_000;

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return performance.now() - startedAt;
}

export async function compactedDisk({ stores, directory }: Cluster, db: Db): Promise<DiskBytes> {
  for (const { id } of stores) await db.admin.compact(id);
  const sum = (folder: string): number =>
    stores.reduce((bytes, { id }) => bytes + allocatedBytes(join(directory, id, folder)), 0);
  return { state: sum('state'), total: sum('') };
}

async function hotRates(db: Db, { hot }: TierData, seconds: number): Promise<Rates> {
  const rate = async (step: Step): Promise<number> =>
    (await closedLoop(CALLERS, { warmupSeconds: seconds / 2, seconds }, step)).opsPerSecond;
  return {
    gets: await rate((random) => db.get(hot[random(hot.length)] as string)),
    puts: await rate((random) => db.put(hot[random(hot.length)] as string, randomValue(VALUE_BYTES))),
  };
}

function medianRates(all: readonly Rates[]): Rates {
  return { gets: median(all.map(({ gets }) => gets)), puts: median(all.map(({ puts }) => puts)) };
}

/** Measures while one more caller keeps asking for cold values. */
async function ratesInOutage(db: Db, data: TierData, seconds: number): Promise<Rates> {
  let isDone = false;
  let failures = 0;
  const readCold = async (): Promise<void> => {
    for (let at = data.cold.length - 1; !isDone; at = Math.max(0, at - 1))
      await db.get(data.cold[at] as string, { timeout: 500 }).catch(() => failures++);
  };
  const [rates] = await Promise.all([hotRates(db, data, seconds).finally(() => (isDone = true)), readCold()]);
  if (failures === 0) throw new Error('no cold get failed during the outage');
  return rates;
}

function timeJoin({ stores }: Cluster, db: Db): Promise<number> {
  return timed(async () => {
    await db.admin.join({ [GID]: stores.map(({ id }) => id) });
    await settled(db, TIMEOUT_MS);
  });
}

/** Alternates gets of distinct keys, which no cache holds, with direct reads of the same size and with hot gets. */
async function coldGets(cluster: Cluster, db: Db, { cold, hot }: TierData): Promise<Round['coldGet']> {
  const requests = async (): Promise<number> =>
    (await Promise.all(cluster.stores.map(metricsOf))).reduce(
      (sum, metric) => sum + metric('flotilla_tier_requests_total'),
      0,
    );
  const destination = await Destination.of(db);
  const objects = await destination.objects();
  const count = Math.min(COLD_GETS, cold.length >> 1);
  const [gets, reads, hotGets]: [number[], number[], number[]] = [[], [], []];
  const before = await requests();
  for (let at = 0; at < count; at++) {
    const key = cold[at * Math.floor(cold.length / count)] as string;
    gets.push(await timed(async () => must(await db.get(key), key)));
    const { name, bytes } = must(objects[at % objects.length], 'an object');
    const offset = VALUE_BYTES * Math.floor((Math.random() * bytes) / VALUE_BYTES);
    reads.push(await timed(() => destination.read(name, offset, VALUE_BYTES)));
    hotGets.push(await timed(() => db.get(hot[at % hot.length] as string)));
  }
  return {
    requests: ((await requests()) - before) / count,
    ms: median(gets),
    directMs: median(reads),
    hotMs: median(hotGets),
  };
}

/** The first run relocates the values of partly used objects, and the second deletes those objects. */
async function overheadAfterDeletes(cluster: Cluster, db: Db, data: TierData): Promise<number> {
  await data.thinOut(db);
  await cluster.json(['tier', 'run', '--wait']);
  await pause(UPLOAD_TIMEOUT_MS);
  await cluster.json(['tier', 'run', '--wait']);
  return (await (await Destination.of(db)).bytes()) / (data.cold.length * VALUE_BYTES);
}

async function offload(cluster: Cluster, db: Db, data: TierData): Promise<void> {
  await db.admin.tierInit('s3://cold');
  await db.admin.tierSet(COLD_PREFIX, 0);
  const [status] = await cluster.json(['tier', 'run', '--wait']);
  if (status?.coldBytes !== data.cold.length * VALUE_BYTES)
    throw new Error(`the pass left cold values local: ${JSON.stringify(status)}`);
}

/** Starts the loaded cluster in `place`, and measures it before and after its values are offloaded. */
export async function measureRound(place: ClusterOptions, data: TierData, seconds: number): Promise<Round> {
  const { server, environment } = await runS3Server('cold');
  Object.assign(process.env, environment);
  const env = { FLOTILLA_TIER_UPLOAD_TIMEOUT: `${UPLOAD_TIMEOUT_MS}ms`, FLOTILLA_TIER_RETENTION: '0s' };
  const cluster = await Cluster.start({ ...place, env });
  const db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  await until('health', async () => (await db.admin.status()).health === 'healthy' || undefined);
  // The first measurement also warms up the stores' code and caches.
  await hotRates(db, data, seconds);
  const local = await hotRates(db, data, seconds);
  progress('join with local values');
  const localJoinMs = await timeJoin(cluster, db);
  progress('offload');
  const offloadMs = await timed(() => offload(cluster, db, data));
  await db.admin.leave(GID);
  await settled(db, TIMEOUT_MS);
  const disk = await compactedDisk(cluster, db);
  progress('hot calls and cold gets');
  const coldGet = await coldGets(cluster, db, data);
  const [up, down]: [Rates[], Rates[]] = [[], []];
  for (let pair = 0; pair < OUTAGES; pair++) {
    up.push(await hotRates(db, data, seconds));
    server.signal('SIGSTOP');
    down.push(await ratesInOutage(db, data, seconds).finally(() => server.signal('SIGCONT')));
  }
  progress('join with cold values');
  const tieredJoinMs = await timeJoin(cluster, db);
  progress('collection');
  const overhead = await overheadAfterDeletes(cluster, db, data);
  await db.close();
  await cluster.stop();
  await server.stop('SIGKILL');
  const joinMs = { local: localJoinMs, tiered: tieredJoinMs };
  return {
    disk,
    overhead,
    coldGet,
    rates: { local, tiered: medianRates(up), down: medianRates(down) },
    joinMs,
    offloadMs,
  };
}
