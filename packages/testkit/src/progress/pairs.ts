import type { Prng } from '@flotilla/base';
import { RefusedError } from '@flotilla/client';
import { clusterFormat } from '@flotilla/wire';
import { CheckFailure } from '../checkers/failure.ts';
import { type ActionName, actions } from './actions.ts';
import { type ApiClient, type ApiCluster, pick } from './api-cluster.ts';

/** Two actions end within this time, with all that they started. An abandoned backup mark would last six times longer. */
const PAIR_MS_MAX = 10_000;
/** A refusal arrives within this time of the request. */
const REFUSAL_MS_MAX = 3_000;
/** One-way delays between an operator and the stores. They widen the window in which two actions race. */
const DELAYS_MS = [0, 5, 20, 50] as const;
/** The second action starts up to this many one-way delays after the first. */
const OFFSET_DELAYS = 8;
const POLL_MS = 20;

export type Pair = readonly [ActionName, ActionName];

/** Runs pairs of operator actions at nearly the same time, and checks that neither waits for long. */
export class Pairs {
  count = 0;
  refusals = 0;
  longestMs = 0;
  readonly #cluster: ApiCluster;
  readonly #random: Prng;
  #spreadEndMs = 0;

  constructor(cluster: ApiCluster) {
    this.#cluster = cluster;
    this.#random = cluster.random('pairs');
  }

  async run(pair: Pair, [first, second]: readonly [ApiClient, ApiClient]): Promise<void> {
    const cluster = this.#cluster;
    const random = this.#random;
    const delayMs = pick(random, DELAYS_MS);
    this.#delay(first, delayMs);
    this.#delay(second, random.chance(0.5) ? 0 : delayMs);
    const offsetMs = random.unit() * OFFSET_DELAYS * (delayMs + 2);
    const startMs = cluster.nowMs;
    const running = new Set<string>();
    const start = async (name: ActionName, operator: ApiClient, afterMs: number): Promise<void> => {
      await cluster.sleep(afterMs);
      const label = `the ${name} of ${operator.name}`;
      running.add(label);
      await this.#perform(name, operator);
      running.delete(label);
    };
    const what = (): string =>
      `the pair ${pair.join(' and ')} (still open: ${[...running, ...this.#openWork()].join(', ')})`;
    await cluster.within(PAIR_MS_MAX, what, async () => {
      await Promise.all([start(pair[0], first, 0), start(pair[1], second, offsetMs)]);
      while (this.#openWork().length > 0) await cluster.sleep(POLL_MS);
      running.add('a read of all shards');
      await second.db.count({ prefix: 'ballast/' });
    });
    this.count++;
    this.longestMs = Math.max(this.longestMs, cluster.nowMs - startMs);
    for (const { storeId, draining } of cluster.config.stores)
      if (draining) await second.db.admin.undrain(storeId);
  }

  #delay({ name }: ApiClient, ms: number): void {
    const { stores, world } = this.#cluster.sim;
    for (const { id } of stores) world.links.slow(`distance ${name} ${id}`, name, id, ms);
  }

  async #perform(name: ActionName, operator: ApiClient): Promise<void> {
    const cluster = this.#cluster;
    const startMs = cluster.nowMs;
    cluster.tell(`${operator.name} starts: ${name}`);
    try {
      await actions[name]({ ...operator, cluster, random: this.#random });
      cluster.tell(`${operator.name} is done: ${name}`);
      if (name === 'spread') this.#spreadEndMs = cluster.nowMs;
    } catch (error) {
      if (error instanceof CheckFailure || !(error instanceof Error)) throw error;
      // A split waits for the splits of a spread, which can then make it impossible.
      const sinceMs = name === 'split' ? Math.max(startMs, this.#spreadEndMs) : startMs;
      const tookMs = Math.round(cluster.nowMs - sinceMs);
      const isRefusal = error instanceof RefusedError;
      const words = `${name} ${isRefusal ? 'was refused' : 'failed'} after ${tookMs} ms: ${error.message}`;
      if (!isRefusal || tookMs > REFUSAL_MS_MAX) throw new CheckFailure('progress', words);
      cluster.tell(words);
      this.refusals++;
    }
  }

  /** Lists what the stores have yet to finish. */
  #openWork(): string[] {
    const { config } = this.#cluster;
    const open = config.shards.flatMap(({ intent }, shard) => (intent ? [`the move of shard ${shard}`] : []));
    if (config.extensions?.doubling !== undefined) open.push('the doubling');
    if (config.extensions?.split !== undefined)
      open.push(`the split of shard ${config.extensions.split.shard}`);
    for (const { gid } of config.extensions?.replicaTargets ?? []) open.push(`the resize of group ${gid}`);
    for (const { gid, change, leaving } of [config.controller, ...config.groups]) {
      if (change !== undefined) open.push(`the replica change of group ${gid}`);
      if (leaving) open.push(`the removal of group ${gid}`);
    }
    for (const [name, machine] of this.#cluster.leaders()) {
      if (machine.format < clusterFormat(config)) open.push(`the upgrade of group ${name}`);
      if (machine.backups.usage().marks > 0) open.push(`backup marks in group ${name}`);
    }
    return open;
  }
}
