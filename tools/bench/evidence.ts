// Measures the cost of signed evidence, as ratios of on to off in one cluster of three stores.
//
//   npm run bench -- evidence [--rounds 3] [--seconds 1] [--groups 200]
import { randomValue } from '../../packages/cli/src/measure/bench/random.ts';
import { connect, type Db } from '../../packages/client/src/index.ts';
import { Cluster } from '../../test/support/process/cluster.ts';
import { settled } from '../../test/support/process/shards.ts';
import { pause, until } from '../../test/support/process/waits.ts';
import { withCleanUp } from './lib/clean-up.ts';
import { closedLoop } from './lib/closed-loop.ts';
import { loadOf, type Measurement } from './lib/load.ts';
import { median, positiveOption, progress, readOptions } from './lib/program.ts';
import { printRatios } from './lib/ratios.ts';
import { metricsOf } from './lib/vitals.ts';

const options = readOptions('Compares puts and idle groups with signed evidence on and off.', {
  rounds: { fallback: '3', help: 'repetitions of each comparison' },
  seconds: { fallback: '1', help: 'duration of each measurement of puts' },
  groups: { fallback: '200', help: 'data groups in the idle measurement' },
});
const seconds = positiveOption(options, 'seconds');
const rounds = positiveOption(options, 'rounds');
/** Per round. The speed of a machine can change by more than the cost within seconds, so the sides alternate often. */
const BUSY_PAIRS = 10;
const WARMUP_SECONDS = 10;
const IDLE_MS = 6_000;
const GROUPS_PER_JOIN = 50;
/** Groups quiesce after five seconds. */
const QUIESCE_MS = 7_000;
const VERIFIED = 'flotilla_evidence_batches_verified_total';

interface Pair<T> {
  readonly on: T;
  readonly off: T;
}

async function total(cluster: Cluster, name: string): Promise<number> {
  const pages = await Promise.all(cluster.stores.map(metricsOf));
  return pages.reduce((sum, page) => sum + page(name), 0);
}

/** The order alternates, so that a trend favours neither side. */
async function pairs<T>(
  cluster: Cluster,
  db: Db,
  count: number,
  measure: () => Promise<T>,
): Promise<Pair<T>[]> {
  const side = async (evidence: boolean): Promise<T> => {
    await db.admin.policy({ evidence });
    if (evidence)
      await until('a verified statement', async () => (await total(cluster, VERIFIED)) > 0 || undefined);
    const result = await measure();
    const { proofs, suspicions } = await db.admin.evidence();
    if (proofs.length + suspicions.length > 0) throw new Error(JSON.stringify({ proofs, suspicions }));
    progress(`evidence ${evidence ? 'on' : 'off'}: ${JSON.stringify(result)}`);
    return result;
  };
  const results: Pair<T>[] = [];
  for (let at = 0; at < count; at++)
    results.push(
      at % 2 === 0
        ? { off: await side(false), on: await side(true) }
        : { on: await side(true), off: await side(false) },
    );
  return results;
}

/** The median ratio of the pairs in each round. */
function ratiosOf(all: readonly Pair<number>[]): number[] {
  return Array.from({ length: rounds }, (_, round) =>
    median(all.slice(round * BUSY_PAIRS, (round + 1) * BUSY_PAIRS).map(({ on, off }) => on / off)),
  );
}

function puts(db: Db, callers: number, duration = seconds): Promise<Measurement> {
  const { keys, valueBytes } = loadOf('put', callers);
  return closedLoop(callers, { warmupSeconds: 0.2, seconds: duration }, (random) =>
    db.put(`key/${random(keys)}`, randomValue(valueBytes)),
  );
}

async function addGroups(db: Db, count: number): Promise<void> {
  const { groups, stores } = await db.admin.config();
  const ids = stores.map(({ storeId }) => storeId);
  for (let last = groups.length; last < count; last += GROUPS_PER_JOIN) {
    const length = Math.min(GROUPS_PER_JOIN, count - last);
    await db.admin.join(Object.fromEntries(Array.from({ length }, (_, at) => [last + 1 + at, ids])));
    await settled(db);
  }
}

await withCleanUp(async () => {
  const cluster = await Cluster.start();
  await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  await puts(db, 512, WARMUP_SECONDS);
  const busy = await pairs(cluster, db, rounds * BUSY_PAIRS, async () => {
    const rate = Math.round((await puts(db, 512)).opsPerSecond);
    const latencyMs = 1_000 / (await puts(db, 1)).opsPerSecond;
    return { rate, latencyMs };
  });

  await db.deleteRange({ prefix: 'key/' });
  await addGroups(db, positiveOption(options, 'groups'));
  const idle = await pairs(cluster, db, rounds, async () => {
    await pause(QUIESCE_MS);
    const read = (): Promise<number[]> =>
      Promise.all([total(cluster, 'flotilla_peer_frames_sent_total'), total(cluster, VERIFIED)]);
    const before = await read();
    const startedMs = performance.now();
    await pause(IDLE_MS);
    const [frames = 0, batches = 0] = (await read()).map((count, at) => count - (before[at] ?? 0));
    const elapsedMs = performance.now() - startedMs;
    const awake =
      (await total(cluster, 'flotilla_replicas ')) - (await total(cluster, 'flotilla_groups_quiesced'));
    return { framesPerSecond: (1_000 * frames) / elapsedMs, batches, awake };
  });

  printRatios([
    {
      name: 'Puts per second, 512 callers',
      values: ratiosOf(busy.map(({ on, off }) => ({ on: on.rate, off: off.rate }))),
      target: { least: 0.9 },
    },
    {
      name: 'Mean latency, 1 caller',
      values: ratiosOf(busy.map(({ on, off }) => ({ on: on.latencyMs, off: off.latencyMs }))),
      target: { most: 1.15 },
    },
    {
      name: 'Frames between idle stores',
      values: idle.map(({ on, off }) => on.framesPerSecond / off.framesPerSecond),
      target: { most: 1.1 },
    },
    { name: 'Batches signed while idle (count)', values: idle.map(({ on }) => on.batches), target: 'none' },
    { name: 'Replicas not quiesced (count)', values: idle.map(({ on }) => on.awake), target: 'none' },
  ]);
});
