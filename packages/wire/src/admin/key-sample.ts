import type { ControlValue } from '@flotilla/ports';
import { bytes, count, fields } from '../control-fields.ts';

/** The most frequent key and hash tag in a sample of one shard's requests. A key without a tag is its own tag. */
export type KeySample = {
  /** The number of sampled keys. The names are empty if it is 0. */
  readonly size: number;
  readonly key: Uint8Array;
  readonly keyCount: number;
  readonly tag: Uint8Array;
  readonly tagCount: number;
};

export function readKeySample(value: ControlValue): KeySample {
  const sample = fields(value, 'result');
  return {
    size: count(sample.size, 'result.size'),
    key: bytes(sample.key, 'result.key'),
    keyCount: count(sample.keyCount, 'result.keyCount'),
    tag: bytes(sample.tag, 'result.tag'),
    tagCount: count(sample.tagCount, 'result.tagCount'),
  };
}
