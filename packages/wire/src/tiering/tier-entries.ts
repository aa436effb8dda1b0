import { DecodeError, hexDecode, hexEncode, must, type Reader, type Writer } from '@flotilla/base';
import { limits } from '../limits.ts';
import type { Digest } from '../moves/move-entries.ts';
import { features, supports } from '../versions.ts';
import { OBJECT_ID_BYTES, tierLimits } from './tiering.ts';

/**
 * The entries of tiered storage, since format 3. Each may be delayed or repeated. The result is the number of shards sampled or
 * of records changed, as a u32.
 *
 *   sample:             step u8
 *   offload, relocate:  step u8 · shard u16 · object 16 bytes · count u32 · (key bytes16 · item hash u64 · offset u32)…
 *   recall:             step u8 · shard u16 · count u32 · (key bytes16 · value bytes32)…
 *
 * From format 4, each offset is followed by the compressed length as a u32, which is 0 for a raw value.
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

interface UploadedValue {
  readonly key: Uint8Array;
  /** The item hash of the record. It covers the key, the versions, the expiry and the value. */
  readonly hash: Digest;
  readonly offset: number;
  /** Undefined if the value is stored raw. */
  readonly compressedLength?: number | undefined;
}

export interface UploadEntry {
  readonly step: typeof TierStep.offload | typeof TierStep.relocate;
  readonly shard: number;
  readonly object: string;
  readonly values: readonly UploadedValue[];
}

export interface RecallEntry {
  readonly step: typeof TierStep.recall;
  readonly shard: number;
  readonly values: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[];
}

export type TierEntry = { readonly step: typeof TierStep.sample } | UploadEntry | RecallEntry;

/** The oldest format that can express the entry. `writeTierEntry` uses it. */
export function tierEntryFormat(entry: TierEntry): number {
  const hasCompressed =
    'object' in entry && entry.values.some((value) => value.compressedLength !== undefined);
  return hasCompressed ? features.coldCompression : features.tiering;
}

export function writeTierEntry(out: Writer, entry: TierEntry): void {
  out.u8(entry.step);
  if (entry.step === TierStep.sample) return;
  out.u16(entry.shard);
  if (entry.step !== TierStep.recall) out.raw(must(hexDecode(entry.object), 'an object ID'));
  out.u32(entry.values.length);
  const hasLengths = supports(tierEntryFormat(entry), 'coldCompression');
  for (const value of entry.values) {
    out.bytes16(value.key);
    if ('value' in value) {
      out.bytes32(value.value);
    } else {
      out.u32(value.hash.hi);
      out.u32(value.hash.lo);
      out.u32(value.offset);
      if (hasLengths) out.u32(value.compressedLength ?? 0);
    }
  }
}

/** Byte fields are views into the reader's bytes. Throws `DecodeError` if the body is malformed or exceeds a limit. */
export function readTierEntry(from: Reader, format: number = features.tiering): TierEntry {
  const entry = readStep(from, format);
  from.expectEnd();
  return entry;
}

function readStep(from: Reader, format: number): TierEntry {
  const step = from.u8();
  const list = <T>(read: (key: Uint8Array) => T): T[] =>
    Array.from({ length: from.count(tierLimits.entryValues, 6) }, () => read(from.bytes16(limits.keyBytes)));
  switch (step) {
    case TierStep.sample:
      return { step };
    case TierStep.offload:
    case TierStep.relocate:
      return {
        step,
        shard: from.u16(),
        object: hexEncode(from.raw(OBJECT_ID_BYTES)),
        values: list((key) => ({
          key,
          hash: { hi: from.u32(), lo: from.u32() },
          offset: from.u32(),
          ...(supports(format, 'coldCompression') && { compressedLength: from.u32() || undefined }),
        })),
      };
    case TierStep.recall:
      return {
        step,
        shard: from.u16(),
        values: list((key) => ({ key, value: from.bytes32(limits.valueBytes) })),
      };
    default:
      throw new DecodeError(`tier step ${step} is not known`, { step });
  }
}
