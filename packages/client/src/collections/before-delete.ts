import { binaryText, compareBytes, concatBytes, utf8Encode } from '@flotilla/base';
import { scanKeys } from '../calls/ranges.ts';
import type { Scope } from '../calls/scope.ts';
import type { KeyRange } from '../core/index.ts';
import type { CallOptions } from '../promise-operations.ts';
import { rangeOf } from '../values.ts';
import { DEFINITION, ROOT, UNTAGGED } from './layout.ts';
import { partitionsAround, shareOf } from './whole-partitions.ts';

export function startsInCollections({ from }: KeyRange): boolean {
  return binaryText(from).includes(ROOT);
}

/**
 * A partition without a tag is spread over all shards, so a range delete would not reach its definition first. This yields the
 * key of each such definition in a range that starts among the keys of collections. `root` has no namespace.
 */
export async function* definitionsIn(
  root: Scope,
  range: KeyRange,
  options: CallOptions,
): AsyncGenerator<Uint8Array[]> {
  const at = binaryText(range.from).indexOf(ROOT);
  const all = rangeOf({ prefix: concatBytes(range.from.subarray(0, at), utf8Encode(UNTAGGED)) });
  const end = all.to as Uint8Array;
  const to = range.to !== undefined && compareBytes(range.to, end) < 0 ? range.to : end;
  let from = compareBytes(range.from, all.from) > 0 ? range.from : all.from;
  while (compareBytes(from, to) < 0) {
    const [first] = await Array.fromAsync(scanKeys(root, { from, to, limit: 1, ...options }));
    if (first === undefined) break;
    const [partition] = partitionsAround(first.keyBytes);
    if (partition === undefined) break;
    if (shareOf(range, partition) === 'all') yield [concatBytes(partition.prefix, utf8Encode(DEFINITION))];
    from = rangeOf({ prefix: partition.prefix }).to as Uint8Array;
  }
}
