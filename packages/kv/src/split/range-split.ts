import { BOUNDARY_BYTES_MAX, type Extent, type SplitRule, splitRule } from '@flotilla/wire/internal/extent';
import { bytes16, converted, type Layout, optional, struct, u16 } from '@flotilla/wire/layout';

/** Copied, because the bytes are borrowed from the store. */
const boundary = converted(
  bytes16(BOUNDARY_BYTES_MAX),
  (key): Uint8Array => new Uint8Array(key),
  (key) => key,
);

export const storedExtent: Layout<Extent> = struct({
  from: boundary,
  to: optional(boundary),
  modulus: u16,
  residue: u16,
});

/** What an open split needs in the range layout, apart from its new number. */
export interface RangeSplit {
  readonly rule: SplitRule;
  /** The keys of the parent. */
  readonly extent: Extent;
}

export const rangeSplit: Layout<RangeSplit> = struct({ rule: splitRule, extent: storedExtent });
