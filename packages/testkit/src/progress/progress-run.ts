import type { Prng } from '@flotilla/base';
import type { ShardLayout } from '@flotilla/wire/internal/shard-map';
import { asFailure, type CheckFailure } from '../checkers/failure.ts';
import { planStorm, stormKinds } from '../user/storm.ts';
import { addUsers, checkSecret, guestCalls } from './access.ts';
import { type ActionName, actionNames, ballast, SPLIT_KEYS } from './actions.ts';
import { type ApiClient, ApiCluster, pick } from './api-cluster.ts';
import { expiringRecord } from './expiry.ts';
import { checkFairShares } from './greedy.ts';
import { hotKey } from './hot-key.ts';
import { type Pair, Pairs } from './pairs.ts';
import { checkSlowStore } from './slow-store.ts';
import { Traffic } from './traffic.ts';
import { checkAccounts, overlappingTransactions } from './transactions.ts';

export interface ProgressOptions {
  readonly seed: number;
  /** Default: `hash`. */
  readonly layout?: ShardLayout | undefined;
  /** Replaces the pairs that the seed selects. */
  readonly pairs?: readonly Pair[];
  readonly trace?: ((ms: number, words: string) => void) | undefined;
}

export interface ProgressCounts {
  readonly hash: string;
  readonly virtualMs: number;
  readonly pairs: number;
  readonly refusals: number;
  readonly longestPairMs: number;
  readonly calls: number;
  /** Before the faults. */
  readonly longestCallMs: number;
}

export interface ProgressResult {
  readonly counts: ProgressCounts;
  readonly failure: CheckFailure | undefined;
  /** The last events before the failure. */
  readonly story: readonly string[];
}

/** The actions that hold shards for a long time, and so are drawn more often. */
const HOLDERS: Readonly<Record<ShardLayout, readonly ActionName[]>> = {
  hash: ['backup', 'backup', 'double', 'move', 'join', 'leave'],
  range: ['backup', 'backup', 'split', 'split', 'spread', 'move', 'join', 'leave'],
};
/** Half of the ballast. */
const SPLIT_BYTES = 8_192;
const LATER_PAIRS = 3;
/** Copying the ballast takes about a second. */
const COPY_BYTES_PER_SECOND = 16_384;
const STORM_MS = 2_000;
const RUN_MS_MAX = 120_000;
const STORY_EVENTS = 30;

/**
 * Runs pairs of operator actions beside transactions, short TTLs and access control. Without faults, everything must end
 * promptly. The clients then continue under faults, and their results must stay right. A violation is returned, not thrown.
 */
export async function runProgress({
  seed,
  layout = 'hash',
  pairs: given,
  trace,
}: ProgressOptions): Promise<ProgressResult> {
  const cluster = new ApiCluster(seed, 2 + (seed % 3), 2, { layout });
  const { events } = cluster.sim.world;
  events.listener = trace;
  const [pairs, traffic] = [new Pairs(cluster), new Traffic(cluster)];
  let failure: CheckFailure | undefined;
  try {
    const plan = given ?? drawPairs(seed, layout, cluster.random('plan'));
    cluster.sim.bootstrap();
    await cluster.programs.run(() => program(cluster, plan, pairs, traffic), RUN_MS_MAX);
  } catch (error) {
    failure = asFailure(error);
    cluster.programs.end(failure);
  }
  const counts = {
    hash: events.hash,
    virtualMs: cluster.nowMs,
    pairs: pairs.count,
    refusals: pairs.refusals,
    longestPairMs: Math.round(pairs.longestMs),
    calls: traffic.calls,
    longestCallMs: traffic.longestMs,
  };
  return { counts, failure, story: failure === undefined ? [] : events.story(STORY_EVENTS) };
}

/** Draws the pairs of operator actions for a seed. Consecutive seeds start with each ordered pair in turn. */
function drawPairs(seed: number, layout: ShardLayout, random: Prng): readonly Pair[] {
  const names = actionNames[layout];
  const nameAt = (at: number): ActionName => names[Math.floor(at) % names.length] as ActionName;
  const draw = (): ActionName => pick(random, random.chance(0.6) ? HOLDERS[layout] : names);
  const later = Array.from({ length: LATER_PAIRS }, (): Pair => [draw(), draw()]);
  return [[nameAt(seed), nameAt(seed / names.length)], ...later];
}

async function program(
  cluster: ApiCluster,
  plan: readonly Pair[],
  pairs: Pairs,
  traffic: Traffic,
): Promise<void> {
  const setup = cluster.client('setup');
  const remaining = [...plan];
  await setup.db.admin.policy({ moveBytesPerSecond: COPY_BYTES_PER_SECOND });
  // A restore needs an empty cluster.
  const isRestoring = plan[0]?.includes('restore') === true;
  if (cluster.sim.options.layout === 'range') {
    const random = cluster.random('ranges');
    await setup.db.admin.policy({ splitBytes: SPLIT_BYTES });
    for (const key of SPLIT_KEYS) if (!isRestoring && random.chance(0.3)) await setup.db.admin.splitAt(key);
  }
  if (!isRestoring) await setup.db.putMany(ballast());
  if (isRestoring) await pairs.run(remaining.shift() as Pair, [setup, cluster.client('other')]);
  await addUsers(setup.db);
  await setup.db.close();
  const root = cluster.client('root', 'root').db;
  const operators: [ApiClient, ApiClient] = [cluster.client('op1', 'root'), cluster.client('op2', 'root')];
  const apps = ['c1', 'c2', 'c3'].map((name) => cluster.client(name, 'app').db);
  traffic.start('guest', await guestCalls(cluster, root));
  traffic.start('transactions', overlappingTransactions(cluster, apps));
  traffic.start('hot key', hotKey(cluster, apps));
  traffic.start('expiry', expiringRecord(cluster, cluster.client('c4', 'app').db));
  for (const pair of remaining) await pairs.run(pair, operators);

  traffic.beginFaults();
  planStorm(cluster.sim, 1, STORM_MS, stormKinds);
  await cluster.sleep(STORM_MS);
  cluster.sim.heal();
  await traffic.stop();
  await checkAccounts(root);
  await checkSecret(root);
  await checkFairShares(cluster);
  await checkSlowStore(cluster, root);
}
