import { assert, DecodeError, Reader, Writer } from '@flotilla/base';
import { limits } from '@flotilla/wire';

/**
 * Per-shard load. The stores measure it, and the controller's leader collects it into the command, so that
 * apply stays deterministic.
 *
 *   per shard, starting at 0: work u32 · bytes u53
 *
 * Work is a machine-independent estimate of CPU time. Measured CPU time would also reflect the speed of the
 * leader's machine, and cause swaps that do not help.
 */
export interface ShardLoad {
  /** Reads and writes per second. A large operation counts as several. */
  readonly work: number;
  /** Keys and values stored. */
  readonly bytes: number;
}

const LOAD_BYTES = 12;
const U32_MAX = 0xffff_ffff;

/** Rounds the values and clamps them to the range of their fields. */
export function encodeLoads(loads: readonly ShardLoad[]): Uint8Array {
  assert(loads.length <= limits.shardCountMax, () => `loads of ${loads.length} shards`);
  const out = new Writer(loads.length * LOAD_BYTES);
  for (const { work, bytes } of loads) {
    out.u32(roundAndClamp(work, U32_MAX));
    out.u53(roundAndClamp(bytes, Number.MAX_SAFE_INTEGER));
  }
  return out.finish();
}

/** Throws `DecodeError` for malformed input. */
export function decodeLoads(bytes: Uint8Array): readonly ShardLoad[] {
  if (bytes.length % LOAD_BYTES !== 0 || bytes.length > limits.shardCountMax * LOAD_BYTES) {
    throw new DecodeError(`invalid shard loads: ${bytes.length} bytes`);
  }
  const from = new Reader(bytes);
  const loads: ShardLoad[] = [];
  while (from.remaining > 0) loads.push({ work: from.u32(), bytes: from.u53() });
  return loads;
}

function roundAndClamp(value: number, max: number): number {
  return value > 0 ? Math.min(Math.round(value), max) : 0;
}

/** One GiB stored counts as about a thousand small operations per second. */
const BYTES_PER_UNIT = 1_048_576;
/** Caps a shard's load, so that sums over all shards and groups stay exact. */
export const LOAD_MAX: number = 2 ** 24 - 1;

/**
 * Combines work and size, in small operations per second. The result is an integer, so all replicas agree.
 */
export function loadOf({ work, bytes }: ShardLoad): number {
  return Math.min(work + Math.floor(bytes / BYTES_PER_UNIT), LOAD_MAX);
}
