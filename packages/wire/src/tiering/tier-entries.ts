import type { Reader, Writer } from '@flotilla/base';
import {
  bytes16,
  bytes32,
  code,
  hex,
  type Layout,
  list,
  message,
  omittable,
  struct,
  u16,
  u32,
  type ValueOf,
  variants,
  withSentinel,
} from '../layout.ts';
import { limits } from '../limits.ts';
import { digest } from '../moves/move-entries.ts';
import { features, supports } from '../versions.ts';
import { OBJECT_ID_BYTES, tierLimits } from './tiering.ts';

/**
 * The entries of tiered storage, since format 3. Each may be delayed or repeated. The result is the number of shards sampled or
 * of records changed, as a u32.
 */
export const TierStep = {
  /** Advances log time, and notes the revision of each shard that has changed since its last sample. */
  sample: 1,
  /** Replaces local values by stubs. */
  offload: 2,
  /** Points stubs to another object. */
  relocate: 3,
  /** Replaces stubs by their values. */
  recall: 4,
} as const;

const step = code(TierStep, (step) => `tier step ${step} is not known`);
const key = bytes16(limits.keyBytes);
const recalledValue = struct({ key, value: bytes32(limits.valueBytes) });
const rawValue = {
  key,
  /** The item hash of the record. It covers the key, the versions, the expiry and the value. */
  hash: digest,
  offset: u32,
};
const compressibleValue = {
  ...rawValue,
  /** Since format 4. Absent if the value is stored raw. */
  compressedLength: omittable(withSentinel(u32, 0)),
};

function entryWith<Value>(value: Layout<Value>) {
  const upload = { shard: u16, object: hex(OBJECT_ID_BYTES), values: list(value, tierLimits.entryValues) };
  return message(
    variants('step', step, {
      [TierStep.sample]: {},
      [TierStep.offload]: upload,
      [TierStep.relocate]: upload,
      [TierStep.recall]: { shard: u16, values: list(recalledValue, tierLimits.entryValues) },
    }),
  );
}

const rawEntry = entryWith(struct(rawValue));
const compressibleEntry = entryWith(struct(compressibleValue));
export type TierEntry = ValueOf<typeof compressibleEntry>;
export type UploadEntry = Extract<TierEntry, { object: string }>;
export type RecallEntry = Extract<TierEntry, { step: typeof TierStep.recall }>;

function layoutIn(format: number): Layout<TierEntry> {
  return supports(format, 'coldCompression') ? compressibleEntry : rawEntry;
}

/** The oldest format that can express the entry. `writeTierEntry` uses it. */
export function tierEntryFormat(entry: TierEntry): number {
  const hasCompressed =
    'object' in entry && entry.values.some((value) => value.compressedLength !== undefined);
  return hasCompressed ? features.coldCompression : features.tiering;
}

export function writeTierEntry(out: Writer, entry: TierEntry): void {
  layoutIn(tierEntryFormat(entry)).write(out, entry);
}

/**
 * Decodes a tier entry. Byte fields are views into the reader's bytes. Throws `DecodeError` if the body is malformed
 * or exceeds a limit.
 */
export function readTierEntry(from: Reader, format: number = features.tiering): TierEntry {
  return layoutIn(format).read(from);
}
