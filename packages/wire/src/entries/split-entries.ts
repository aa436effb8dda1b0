import { DecodeError, type Reader, type Writer } from '@flotilla/base';
import { limits } from '../limits.ts';

/**
 * Advances the split of a shard: opens it if necessary, copies the next items, and switches to the halves once that is
 * possible. The leader repeats the entry until the shard is deeper than `depth`. After that it has no effect.
 *
 *   id u53 · shard u16 · depth u8 · bytes u32
 */
export interface SplitEntry {
  /** The number of the config that opened the doubling. It becomes the fence of both halves. */
  readonly id: number;
  readonly shard: number;
  /** The depth before the split. */
  readonly depth: number;
  /** The entry copies at least one item, and no further one after this many bytes. */
  readonly bytesMax: number;
}

export function writeSplitEntry(out: Writer, { id, shard, depth, bytesMax }: SplitEntry): void {
  out.u53(id);
  out.u16(shard);
  out.u8(depth);
  out.u32(bytesMax);
}

/** Throws `DecodeError` if the body is malformed or exceeds the limit on the bytes. */
export function readSplitEntry(from: Reader): SplitEntry {
  const entry = { id: from.u53(), shard: from.u16(), depth: from.u8(), bytesMax: from.u32() };
  from.expectEnd();
  if (entry.bytesMax > limits.splitStepBytes)
    throw new DecodeError(`a split entry of ${entry.bytesMax} bytes (limit ${limits.splitStepBytes})`);
  return entry;
}
