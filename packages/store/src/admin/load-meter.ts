import { assert } from '@flotilla/base';
import type { Host, Replica } from '@flotilla/host';
import { DataGroup, type ShardLoad } from '@flotilla/kv';

const PERIOD_MS = 5_000;
/** What happened so long ago counts little more than a third of what happens now. */
const MEMORY_MS = 30_000;

/** A read or write that moves so many bytes takes twice the processor time of one that moves a few. */
const BYTES_PER_OPERATION = 4_096;

/** What one shard costs the leader of its group. */
export interface ShardRate {
  /**
   * What the processor has to do for it, in small operations per second, on the average of the last half minute or so.
   * Plans rest on it, because it is the same on a slow machine as on a fast one.
   */
  readonly work: number;
  /** Reads and writes per second in the last few seconds: what people watch. */
  readonly operations: number;
  /** Processor time for applying, ms per second: that of the group, shared out by work. */
  readonly cpuMs: number;
}

/** How busy a group is that is led here. */
export interface GroupRate {
  readonly gid: number;
  /** Reads and writes per second. */
  readonly operations: number;
}

/** The counters of one replica as they were last looked at, and how fast they rose. */
interface Sample {
  readonly machine: DataGroup;
  readonly applyMs: number;
  readonly loads: ReadonlyMap<number, ShardLoad>;
  readonly workRates: ReadonlyMap<number, number>;
  readonly operationRates: ReadonlyMap<number, number>;
  readonly workRate: number;
  /** Both undefined after the first look. */
  readonly applyRate: number | undefined;
  readonly operationRate: number | undefined;
}

/**
 * How busy the shards are whose groups are led here. Counters of replicas are looked at every few seconds; what
 * they rose by goes into an average that forgets slowly. Nothing is known of a new leader, or a new shard, before the second look.
 */
export class LoadMeter {
  readonly #host: Host;
  readonly #now: () => number;
  #samples = new Map<Replica, Sample>();
  #lastAt: number;

  constructor(host: Host, now: () => number) {
    this.#host = host;
    this.#now = now;
    this.#lastAt = now();
  }

  tick(): void {
    const now = this.#now();
    const elapsedMs = now - this.#lastAt;
    if (elapsedMs < PERIOD_MS) return;
    this.#lastAt = now;
    const samples = new Map<Replica, Sample>();
    for (const replica of this.#host.replicas()) {
      const { machine } = replica;
      if (!replica.isServing || !(machine instanceof DataGroup)) continue;
      // Most of a thousand groups have no shard, and a sample of each would be most of an idle store's garbage.
      const [served] = machine.loads();
      if (served === undefined) continue;
      const former = this.#samples.get(replica);
      // Another machine counts from the start.
      const base = former?.machine === machine ? former : undefined;
      samples.set(replica, sampleOf(replica, machine, base, elapsedMs));
    }
    this.#samples = samples;
  }

  /** Undefined while nothing is known. The time of the group is shared out by work. */
  rate(replica: Replica, shard: number): ShardRate | undefined {
    const sample = this.#samples.get(replica);
    const work = sample?.workRates.get(shard);
    if (sample?.applyRate === undefined || work === undefined) return undefined;
    return {
      work,
      operations: sample.operationRates.get(shard) ?? 0,
      cpuMs: work === 0 ? 0 : (sample.applyRate * work) / sample.workRate,
    };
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
  const fresh = 1 - Math.exp(-elapsedMs / MEMORY_MS);
  /** The average so far, and what was measured since; the first measurement stands for all before it. */
  const averaged = (before: number | undefined, measured: number): number =>
    before === undefined ? measured : before + fresh * (measured - before);
  const perSecond = (rise: number): number => (Math.max(0, rise) * 1_000) / elapsedMs;
  const loads = new Map<number, ShardLoad>();
  const workRates = new Map<number, number>();
  const operationRates = new Map<number, number>();
  let workRate = 0;
  let operations = 0;
  for (const load of machine.loads()) {
    loads.set(load.shard, load);
    const before = former?.loads.get(load.shard);
    // One that came since the last look would seem lighter than it is, and be exchanged for the next one, for ever.
    if (before?.epoch !== load.epoch) continue;
    const latest = perSecond(load.operations - before.operations);
    const work = latest + perSecond(load.bytes - before.bytes) / BYTES_PER_OPERATION;
    const averageWork = averaged(former?.workRates.get(load.shard), work);
    operationRates.set(load.shard, latest);
    workRates.set(load.shard, averageWork);
    workRate += averageWork;
    operations += latest;
  }
  const { applyMs } = replica;
  const applyRate = former && averaged(former.applyRate, perSecond(applyMs - former.applyMs));
  const operationRate = former && averaged(former.operationRate, operations);
  return { machine, applyMs, loads, workRates, operationRates, workRate, applyRate, operationRate };
}
