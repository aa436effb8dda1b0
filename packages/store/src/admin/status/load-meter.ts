import { assert } from '@flotilla/base';
import type { Host, Replica } from '@flotilla/host';
import type { DataGroup, ShardLoad } from '@flotilla/kv';
import type { ClusterConfig } from '@flotilla/wire';
import { publishedShard, shardMapOf } from '@flotilla/wire/internal/shard-map';
import { f64, struct, type ValueOf } from '@flotilla/wire/layout';
import { ledGroups } from '../../node/data-replicas.ts';
import { PeriodicTask } from '../../node/periodic-task.ts';

export const SAMPLE_MS = 5_000;
/** A burst as long as one sample can raise two samples, but not three. */
export const RECENT_SAMPLES = 3;
/** Time constant of the exponential moving average. */
const DECAY_MS = 30_000;

/** An operation of this size takes twice the CPU time of a small one. */
export const BYTES_PER_OPERATION = 4_096;

/** The load that one shard puts on its group's leader. */
export const shardRate = struct({
  /**
   * CPU demand in small operations per second, averaged over about 30 s. The planner uses it because it does
   * not depend on the speed of the machine.
   */
  work: f64,
  /** Reads and writes per second over the last few seconds, for display. */
  operations: f64,
  /** The shard's share of the group's apply time, in ms per second, apportioned by work. */
  cpuMs: f64,
});
export type ShardRate = ValueOf<typeof shardRate>;

/** The load on a group that this store leads. */
export interface GroupRate {
  readonly gid: number;
  /** Reads and writes per second. */
  readonly operations: number;
}

/** One replica's counters at the last sample, and their rates. */
interface Sample {
  readonly machine: DataGroup;
  readonly applyMs: number;
  readonly loads: ReadonlyMap<number, ShardLoad>;
  readonly workRates: ReadonlyMap<number, number>;
  readonly recentWork: ReadonlyMap<number, readonly number[]>;
  readonly operationRates: ReadonlyMap<number, number>;
  readonly workRate: number;
  /** Both are undefined until the second sample. */
  readonly applyRate: number | undefined;
  readonly operationRate: number | undefined;
}

/**
 * Measures the load on the shards of groups that this store leads, as a moving average of counters sampled
 * every few seconds. A new leader or shard has no rate until its second sample.
 */
export class LoadMeter {
  readonly #host: Host;
  readonly #task: PeriodicTask;
  #samples = new Map<Replica, Sample>();
  #work = 0;

  constructor(host: Host, now: () => number) {
    this.#host = host;
    this.#task = new PeriodicTask(now, SAMPLE_MS, SAMPLE_MS);
  }

  tick(): void {
    const { elapsedMs } = this.#task;
    if (!this.#task.takeIfDue()) return;
    const samples = new Map<Replica, Sample>();
    for (const replica of ledGroups(this.#host.replicas())) {
      const { machine } = replica;
      // Skip groups without shards: sampling a thousand of them would dominate an idle store's allocations.
      const [served] = machine.loads();
      if (served === undefined) continue;
      const former = this.#samples.get(replica);
      // A new state machine restarts its counters.
      const base = former?.machine === machine ? former : undefined;
      samples.set(replica, sampleOf(replica, machine, base, elapsedMs));
    }
    this.#samples = samples;
    this.#work = [...samples.values()].reduce((sum, { workRate }) => sum + workRate, 0);
  }

  /** The sum of {@link ShardRate.work} over all measured shards. */
  get work(): number {
    return this.#work;
  }

  /** Returns undefined until the shard has been measured since its last split or move. */
  rate(replica: Replica, shard: number): ShardRate | undefined {
    const sample = this.#samples.get(replica);
    const work = sample?.workRates.get(shard);
    if (sample?.applyRate === undefined || work === undefined) return undefined;
    if (sample.loads.get(shard)?.epoch !== sample.machine.shard(shard)?.epoch) return undefined;
    return {
      work,
      operations: sample.operationRates.get(shard) ?? 0,
      cpuMs: work === 0 ? 0 : (sample.applyRate * work) / sample.workRate,
    };
  }

  /** The shard's work in each of the recent samples, oldest first. Undefined until it has all of them. */
  recentWork(replica: Replica, shard: number): readonly number[] | undefined {
    const recent = this.#samples.get(replica)?.recentWork.get(shard);
    return recent?.length === RECENT_SAMPLES ? recent : undefined;
  }

  /** Reads and writes per second of the shards in key order. Until it is published, a new shard counts towards the one that it split from. */
  operations(config: ClusterConfig): number[] {
    const rates = new Array<number>(config.shards.length).fill(0);
    for (const { operationRates } of this.#samples.values()) {
      for (const [shard, rate] of operationRates) {
        const listed = publishedShard(config, shard);
        rates[listed] = (rates[listed] ?? 0) + rate;
      }
    }
    return shardMapOf(config)
      .covering()
      .map(({ shard }) => rates[shard] ?? 0);
  }

  /** The groups with the most operations, the busiest first; idle ones are left out. */
  busiest(countMax: number): readonly GroupRate[] {
    const rates = [...this.#samples].map(([replica, sample]) => ({
      gid: replica.group.gid,
      operations: sample.operationRate ?? 0,
    }));
    return rates
      .filter(({ operations }) => operations > 0)
      .sort((left, right) => right.operations - left.operations)
      .slice(0, countMax);
  }
}

function sampleOf(
  replica: Replica,
  machine: DataGroup,
  former: Sample | undefined,
  elapsedMs: number,
): Sample {
  assert(elapsedMs > 0, 'rates are measured over time');
  const weight = 1 - Math.exp(-elapsedMs / DECAY_MS);
  /** Updates a moving average. The first measurement initializes it. */
  const averaged = (before: number | undefined, measured: number): number =>
    before === undefined ? measured : before + weight * (measured - before);
  const perSecond = (rise: number): number => (Math.max(0, rise) * 1_000) / elapsedMs;
  const loads = new Map<number, ShardLoad>();
  const workRates = new Map<number, number>();
  const recentWork = new Map<number, readonly number[]>();
  const operationRates = new Map<number, number>();
  let workRate = 0;
  let operations = 0;
  for (const load of machine.loads()) {
    loads.set(load.shard, load);
    const before = former?.loads.get(load.shard);
    // A shard that arrived since the last sample would be underestimated, causing endless rebalancing.
    if (before?.epoch !== load.epoch) continue;
    const latest = perSecond(load.operations - before.operations);
    const work = latest + perSecond(load.bytes - before.bytes) / BYTES_PER_OPERATION;
    const averageWork = averaged(former?.workRates.get(load.shard), work);
    operationRates.set(load.shard, latest);
    workRates.set(load.shard, averageWork);
    recentWork.set(load.shard, [...(former?.recentWork.get(load.shard) ?? []), work].slice(-RECENT_SAMPLES));
    workRate += averageWork;
    operations += latest;
  }
  const { applyMs } = replica;
  const applyRate = former && averaged(former.applyRate, perSecond(applyMs - former.applyMs));
  const operationRate = former && averaged(former.operationRate, operations);
  return {
    machine,
    applyMs,
    loads,
    workRates,
    recentWork,
    operationRates,
    workRate,
    applyRate,
    operationRate,
  };
}
