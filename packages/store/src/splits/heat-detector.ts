import type { ShardLoad } from '@flotilla/kv';
import { BYTES_PER_OPERATION } from '../admin/status/load-meter.ts';
import { BUSY_WORK, SATURATED_UTILIZATION } from '../balancing/load-report.ts';

/** Two samples of keys follow, so a load must last for 10 s. */
const HOT_MS = 8_000;

/** A store's counters at one time. */
interface HeatSample {
  readonly atMs: number;
  /** Total time that the event loop has been busy. */
  readonly busyMs: number;
  /** Of the shards that it leads. */
  readonly loads: ReadonlyMap<number, ShardLoad>;
}

/** Finds the shard that has over half the work of a saturated store. `LoadMeter` would need up to 20 s for that. */
export class HeatDetector {
  readonly #busyWork: number;
  #last: HeatSample | undefined;
  #shard: number | undefined;
  #hotMs = 0;

  constructor(busyWork: number = BUSY_WORK) {
    this.#busyWork = busyWork;
  }

  get hotShard(): number | undefined {
    return this.#hotMs >= HOT_MS ? this.#shard : undefined;
  }

  record(sample: HeatSample): void {
    const last = this.#last;
    this.#last = sample;
    if (last === undefined) return;
    const shard = this.#dominantShard(last, sample);
    this.#hotMs = (shard === this.#shard ? this.#hotMs : 0) + sample.atMs - last.atMs;
    this.#shard = shard;
  }

  /** Requires the load to last for the whole time again. */
  restart(): void {
    this.#hotMs = 0;
  }

  #dominantShard(last: HeatSample, { atMs, busyMs, loads }: HeatSample): number | undefined {
    const elapsedMs = atMs - last.atMs;
    if (busyMs - last.busyMs < SATURATED_UTILIZATION * elapsedMs) return undefined;
    const shards = [...loads.values()].flatMap(({ shard, epoch, operations, bytes }) => {
      const before = last.loads.get(shard);
      if (before?.epoch !== epoch) return [];
      return {
        shard,
        work: Math.max(0, operations - before.operations + (bytes - before.bytes) / BYTES_PER_OPERATION),
      };
    });
    const total = shards.reduce((sum, { work }) => sum + work, 0);
    // Background work can saturate a store too.
    const workMin = Math.max(total / 2, (this.#busyWork * elapsedMs) / 1_000);
    return shards.find(({ work }) => work > workMin)?.shard;
  }
}
