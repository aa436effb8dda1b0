import { DecodeError, Reader, Writer } from '@flotilla/base';

/**
 * A store's record of its own load and size.
 *
 *   sample:   hour u32 · disk bytes u53 · state bytes u53 · work f64 · utilization f64
 *   samples:  count u32 · sample repeated
 *   history:  disk limit u53 · current sample · samples
 */

/** Four weeks. */
export const LOAD_HISTORY_HOURS = 672;
const SAMPLE_BYTES = 36;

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

export interface LoadHistory {
  /** The value of `diskBytes` at which the store rejects writes. */
  readonly diskLimitBytes: number;
  /** The unfinished hour. */
  readonly current: LoadSample;
  /** Earlier hours in ascending order. An hour is absent if the store was not running at its end. */
  readonly samples: readonly LoadSample[];
}

function writeSample(out: Writer, sample: LoadSample): void {
  out.u32(sample.hour);
  out.u53(sample.diskBytes);
  out.u53(sample.stateBytes);
  out.f64(sample.work);
  out.f64(sample.utilization);
}

function readSample(from: Reader): LoadSample {
  return {
    hour: from.u32(),
    diskBytes: from.u53(),
    stateBytes: from.u53(),
    work: from.f64(),
    utilization: from.f64(),
  };
}

export function writeLoadSamples(out: Writer, samples: readonly LoadSample[]): void {
  out.u32(samples.length);
  for (const sample of samples) writeSample(out, sample);
}

export function readLoadSamples(from: Reader): LoadSample[] {
  return Array.from({ length: from.count(LOAD_HISTORY_HOURS, SAMPLE_BYTES) }, () => readSample(from));
}

export function encodeLoadHistory({ diskLimitBytes, current, samples }: LoadHistory): Uint8Array {
  const out = new Writer();
  out.u53(diskLimitBytes);
  writeSample(out, current);
  writeLoadSamples(out, samples);
  return out.finish();
}

/** Ignores trailing bytes, so that a later version can append figures. */
export function decodeLoadHistory(bytes: Uint8Array): LoadHistory {
  const from = new Reader(bytes);
  const history = { diskLimitBytes: from.u53(), current: readSample(from), samples: readLoadSamples(from) };
  let earliest = history.current.hour - LOAD_HISTORY_HOURS;
  for (const { hour } of [...history.samples, history.current]) {
    if (hour < earliest) throw new DecodeError(`hour ${hour} of a load history is too old or out of order`);
    earliest = hour + 1;
  }
  return history;
}
