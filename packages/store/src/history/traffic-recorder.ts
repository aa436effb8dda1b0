import { Reader, Writer } from '@flotilla/base';
import {
  encodeBands,
  loadBands,
  type StoreCounters,
  TRAFFIC_SAMPLE_MS,
  type TrafficHistory,
  type TrafficSample,
} from '@flotilla/wire';
import { readCounters, writeCounters } from '../admin/status/usage.ts';
import { PeriodicTask } from '../node/periodic-task.ts';

/** Latency and load are measured over half a sample's interval, so a sample combines two measurements. */
const MEASUREMENTS = 2;
/** One hour, and the baseline of its first sample. */
const SAMPLES_MAX = 3_600_000 / TRAFFIC_SAMPLE_MS + 1;

export interface TrafficMeasurement {
  readonly readMs: number;
  readonly writeMs: number;
  /** Per second, indexed by shard. 0 for the shards of other stores. */
  readonly operations: readonly number[];
}

export interface TrafficRecorderOptions {
  readonly now: () => number;
  readonly counters: () => StoreCounters;
  readonly measure: () => TrafficMeasurement;
}

/** Keeps this store's traffic of the last hour in memory, for the console. It sends no messages. */
export class TrafficRecorder {
  readonly #options: TrafficRecorderOptions;
  readonly #task: PeriodicTask;
  /** Encoded, which is several times smaller. */
  readonly #samples: Uint8Array[] = [];
  #open: TrafficMeasurement[] = [];

  constructor(options: TrafficRecorderOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(options.now, TRAFFIC_SAMPLE_MS / MEASUREMENTS);
  }

  tick(): void {
    if (!this.#task.takeIfDue()) return;
    this.#open.push(this.#options.measure());
    if (this.#open.length < MEASUREMENTS && this.#samples.length > 0) return;
    this.#samples.push(encodeSample(this.#options.counters(), this.#open));
    this.#open = [];
    if (this.#samples.length > SAMPLES_MAX) this.#samples.shift();
  }

  /** See {@link decodeTrafficHistory}. */
  encode(): Uint8Array {
    const out = new Writer(1024);
    out.f64(this.#options.now());
    out.u32(this.#samples.length);
    for (const sample of this.#samples) out.bytes16(sample);
    return out.take();
  }
}

function encodeSample(counters: StoreCounters, measurements: readonly TrafficMeasurement[]): Uint8Array {
  const out = new Writer(128);
  writeCounters(out, counters);
  out.f64(Math.max(...measurements.map(({ readMs }) => readMs)));
  out.f64(Math.max(...measurements.map(({ writeMs }) => writeMs)));
  const measured = measurements.map(({ operations }) => loadBands(operations));
  const bandCount = measured.at(-1)?.length ?? 0;
  out.u16(bandCount);
  const means = Array.from({ length: bandCount }, (_, band) => {
    const sum = measured.reduce((total, bands) => total + (bands[band] ?? 0), 0);
    return Math.round(sum / measured.length);
  });
  out.bytes16(encodeBands(means));
  return out.take().slice();
}

/** Ignores trailing bytes of each sample, so that a later version can append figures. */
export function decodeTrafficHistory(bytes: Uint8Array): TrafficHistory {
  const whole = new Reader(bytes);
  const nowMs = whole.f64();
  const samples = Array.from({ length: whole.count(SAMPLES_MAX, 2) }, (): TrafficSample => {
    const from = new Reader(whole.bytes16(0xffff));
    return {
      counters: readCounters(from),
      readMs: from.f64(),
      writeMs: from.f64(),
      bandCount: from.u16(),
      loads: from.bytes16(0xffff),
    };
  });
  return { nowMs, samples };
}
