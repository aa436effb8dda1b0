import {
  checked,
  extensibleMessage,
  f64,
  type Layout,
  list,
  type Message,
  struct,
  tagged,
  u32,
  u53,
} from '../layout.ts';

/** A store's record of its own load and size. */

/** Four weeks. */
export const LOAD_HISTORY_HOURS = 672;

/** Sizes at the end of an hour, and mean rates during it. */
export interface LoadSample {
  /** Hours since 1970. */
  readonly hour: number;
  /** Used space of the file system, including other programs' files. */
  readonly diskBytes: number;
  /** The size of the state's tables. */
  readonly stateBytes: number;
  /** Reads and writes per second in the groups that the store led. A large operation counts as several. */
  readonly work: number;
  /** The share of time in which the event loop was busy, from 0 to 1. */
  readonly utilization: number;
}

/** The operations that a store has received, and the transactions that it has committed as a leader. */
export interface OperationCounts {
  readonly reads: number;
  readonly writes: number;
  readonly commits: number;
  /** The commits that involved several shards. */
  readonly multiShardCommits: number;
  /** The commits that involved several groups. */
  readonly crossGroupCommits: number;
}

export interface LoadHistory {
  /** The value of `diskBytes` at which the store rejects writes. */
  readonly diskLimitBytes: number;
  /** The unfinished hour. */
  readonly current: LoadSample;
  /** Earlier hours in ascending order. An hour is absent if the store was not running at its end. */
  readonly samples: readonly LoadSample[];
  /** The last 24 to 25 hours, or the time since the store started. */
  readonly lastDay: OperationCounts;
}

const sample: Layout<LoadSample> = struct({
  hour: u32,
  diskBytes: u53,
  stateBytes: u53,
  work: f64,
  utilization: f64,
});
const samples = list(sample, LOAD_HISTORY_HOURS);
export const writeLoadSamples = samples.write;
export const readLoadSamples = samples.read;

const LAST_DAY_TAG = 1;
const operationCounts: Layout<OperationCounts> = struct({
  reads: u53,
  writes: u53,
  commits: u53,
  multiShardCommits: u53,
  crossGroupCommits: u53,
});

const history: Message<LoadHistory> = extensibleMessage(
  checked(
    struct({
      diskLimitBytes: u53,
      current: sample,
      samples,
      lastDay: tagged(LAST_DAY_TAG, operationCounts),
    }),
    orderProblem,
  ),
);
export const encodeLoadHistory = history.encode;
export const decodeLoadHistory = history.decode;

function orderProblem({ current, samples }: LoadHistory): string | false {
  let earliest = current.hour - LOAD_HISTORY_HOURS;
  for (const { hour } of [...samples, current]) {
    if (hour < earliest) return `hour ${hour} of a load history is too old or out of order`;
    earliest = hour + 1;
  }
  return false;
}
