import {
  encodeBands,
  loadBands,
  type StoreCounters,
  TRAFFIC_SAMPLE_MS,
  type TrafficHistory,
  type TrafficSample,
} from '@flotilla/wire';
import {
  bytes16,
  converted,
  extensibleMessage,
  f64,
  list,
  type Message,
  struct,
  u16,
} from '@flotilla/wire/layout';
import { storeCounters } from '../admin/status/usage.ts';
import { PeriodicTask } from '../node/periodic-task.ts';

/** Latency and load are measured over half a sample's interval, so a sample combines two measurements. */
const MEASUREMENTS = 2;
/** One hour, and the baseline of its first sample. */
const SAMPLES_MAX = 3_600_000 / TRAFFIC_SAMPLE_MS + 1;

const sample: Message<TrafficSample> = extensibleMessage(
  struct({ counters: storeCounters, readMs: f64, writeMs: f64, bandCount: u16, loads: bytes16(0xffff) }),
);

/** Each sample has a length, so that a later version can append figures to it. */
export const trafficHistory: Message<TrafficHistory> = extensibleMessage(
  struct({
    nowMs: f64,
    samples: list(converted(bytes16(0xffff), sample.decode, sample.encode), SAMPLES_MAX),
  }),
);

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

  history(): TrafficHistory {
    return { nowMs: this.#options.now(), samples: this.#samples.map(sample.decode) };
  }
}

function encodeSample(counters: StoreCounters, measurements: readonly TrafficMeasurement[]): Uint8Array {
  const measured = measurements.map(({ operations }) => loadBands(operations));
  const bandCount = measured.at(-1)?.length ?? 0;
  const means = Array.from({ length: bandCount }, (_, band) => {
    const sum = measured.reduce((total, bands) => total + (bands[band] ?? 0), 0);
    return Math.round(sum / measured.length);
  });
  const readMs = Math.max(...measurements.map((each) => each.readMs));
  const writeMs = Math.max(...measurements.map((each) => each.writeMs));
  return sample.encode({ counters, readMs, writeMs, bandCount, loads: encodeBands(means) }).slice();
}
