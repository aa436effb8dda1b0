import type { ControlValue } from '@flotilla/ports';
import { bytes, count, resultOf } from '../control-fields.ts';

/** The most frequent key and hash tag in a sample of one shard's requests. A key without a tag is its own tag. */
export type KeySample = {
  /** The number of sampled keys. The names are empty if it is 0. */
  readonly size: number;
  readonly key: Uint8Array;
  readonly keyCount: number;
  readonly tag: Uint8Array;
  readonly tagCount: number;
};

export const readKeySample: (value: ControlValue) => KeySample = resultOf<KeySample>({
  size: count,
  key: bytes,
  keyCount: count,
  tag: bytes,
  tagCount: count,
});
