import { commonPrefixBytes, compareBytes, prefixEnd } from '@flotilla/base';
import { type KeySpan, spanContains } from '@flotilla/wire/internal/extent';
import { pinLimits } from '@flotilla/wire/internal/read-snapshots';

/** The prefixes of a snapshot for a read. They are as long as possible, because the caller needs the right to read them. */

export function prefixOfSpan(span: KeySpan): Uint8Array {
  let prefix = span.from;
  while (!spanContains({ from: prefix, to: prefixEnd(prefix) }, span)) prefix = prefix.subarray(0, -1);
  return prefix;
}

/** Divides the sorted keys where neighbors have least in common. There must be at least one key. */
export function prefixesOfKeys(keys: readonly Uint8Array[]): Uint8Array[] {
  const sorted = keys.toSorted(compareBytes);
  const keyAt = (at: number): Uint8Array => sorted[at] as Uint8Array;
  const shared = sorted.slice(1).map((key, at) => commonPrefixBytes(keyAt(at), key));
  const sharedMin = Uint32Array.from(shared).sort()[pinLimits.prefixes - 1] ?? Number.POSITIVE_INFINITY;
  const prefixes: Uint8Array[] = [];
  let first = keyAt(0);
  for (const [at, last] of sorted.entries()) {
    if ((shared[at] ?? -1) >= sharedMin) continue;
    prefixes.push(first.subarray(0, commonPrefixBytes(first, last)));
    first = keyAt(at + 1);
  }
  return prefixes;
}
