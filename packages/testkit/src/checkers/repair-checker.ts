import type { ClusterConfig, GroupRecord, ReplicaTarget } from '@flotilla/wire';
import type { SimCluster } from '../sim-cluster.ts';
import { CheckFailure } from './failure.ts';

export interface RepairCounts {
  /** Replicas added to or removed from a group without a counterpart. */
  added: number;
  removed: number;
  /** Replacements that self-repair ordered. */
  repairs: number;
}

const SAMPLE_MS = 25;
/** A store observes its links every 50 ms, so it may miss a shorter interruption of the conditions. */
const UNNOTICED_MS = 50;
/** Allows for sampling and for clocks that run fast. */
const DELAY_SHARE = 0.85;

/**
 * Checks every config against these rules:
 *
 * - a group gains or loses a replica only in a change that was ordered to reach its target;
 * - self-repair acts only while the policy allows it;
 * - it acts only on a store that the same controller leader has been unable to reach for the whole delay, outside
 *   maintenance, while at most a third of the stores in use, or only one, were unreachable.
 */
export class RepairChecker {
  readonly counts: RepairCounts = { added: 0, removed: 0, repairs: 0 };
  readonly #cluster: SimCluster;
  readonly #delayMs: number;
  /** By `observer>store`: the latest period in which the last rule's conditions held. */
  readonly #periods = new Map<string, { readonly beganMs: number; readonly seenMs: number }>();
  /** The pairs for which they have held for the whole delay. A proposal may commit at any later time. */
  readonly #justified = new Set<string>();

  constructor(cluster: SimCluster, delayMs: number) {
    this.#cluster = cluster;
    this.#delayMs = delayMs;
    const { configs } = cluster.world;
    const { onConfig } = configs;
    configs.onConfig = (config, before) => {
      onConfig(config, before);
      if (before !== undefined) this.#check(config, before);
    };
    this.#sample();
  }

  #sample(): void {
    const { world, stores } = this.#cluster;
    const nowMs = world.time.monoMs();
    for (const { id, node } of stores) {
      if (node?.host.replica(0)?.isLeader !== true || node.config.policy.maintenance === true) continue;
      const { config, host } = node;
      const down = config.stores
        .map(({ storeId }) => storeId)
        .filter((other) => other !== id && !host.peer(other));
      const inUse = down.filter((other) =>
        groupsOf(config).some(({ replicas }) => replicas.some(({ storeId }) => storeId === other)),
      );
      if (inUse.length > Math.max(1, config.stores.length / 3)) continue;
      for (const pair of down.map((other) => `${id}>${other}`)) {
        const period = this.#periods.get(pair);
        const continues = period !== undefined && nowMs - period.seenMs < UNNOTICED_MS + 2 * SAMPLE_MS;
        const beganMs = continues ? period.beganMs : nowMs;
        this.#periods.set(pair, { beganMs, seenMs: nowMs });
        if (nowMs - beganMs >= DELAY_SHARE * this.#delayMs) this.#justified.add(pair);
      }
    }
    world.time.set(SAMPLE_MS, () => this.#sample());
  }

  #check(config: ClusterConfig, before: ClusterConfig): void {
    const fail = (message: string): never => {
      throw new CheckFailure('repair', `config ${config.number} (${config.cause}): ${message}`);
    };
    for (const group of groupsOf(config)) {
      const former = groupsOf(before).find(({ gid }) => gid === group.gid);
      const growth = group.replicas.length - (former ?? group).replicas.length;
      if (growth !== Math.sign(growth) || (growth !== 0 && growth !== growthOf(former)))
        fail(`group ${group.gid} changes its size by ${growth}, which was not ordered`);
      if (growth > 0) this.counts.added++;
      if (growth < 0) this.counts.removed++;
      const ordered = group.change?.id === config.number ? growthOf(group) : 0;
      const wanted = (targetOf(config, group)?.stores ?? group.replicas).length - group.replicas.length;
      if (ordered !== 0 && ordered !== Math.sign(wanted))
        fail(`group ${group.gid} moves away from its intended size`);
    }
    const from = /^self-repair: replace (\S+)/.exec(config.cause)?.[1];
    if (from === undefined) return;
    this.counts.repairs++;
    if (before.policy.maintenance === true) fail('maintenance mode is on');
    const observer = /^store ([^,]+)/.exec(config.author)?.[1];
    if (!this.#justified.has(`${observer}>${from}`))
      fail(
        `${observer} has not seen ${from} down for ${this.#delayMs} ms as the leader of a healthy cluster`,
      );
  }
}

function groupsOf({ controller, groups }: ClusterConfig): readonly GroupRecord[] {
  return [controller, ...groups];
}

function targetOf({ extensions }: ClusterConfig, { gid }: GroupRecord): ReplicaTarget | undefined {
  return extensions?.replicaTargets?.find((target) => target.gid === gid);
}

/** By how much the open change alters the number of replicas. */
function growthOf(group: GroupRecord | undefined): number {
  if (group?.change === undefined) return 0;
  return Math.sign(group.change.add.raftId) - Math.sign(group.change.remove);
}
