import { equalBytes, keyAfter } from '@flotilla/base';
import type { KeyRange } from '../../key-range.ts';
import { corruptSlice, overlapping, type Run, type Slice } from './version.ts';

/**
 * What a merge of `runs` leaves in place of a corrupt range. Dropping the range would let older entries, or none, appear.
 * It therefore stays corrupt until its owner releases it.
 *
 * A key that is shorter than an owner's prefix, such as that of the cluster config, has no owner that would release it.
 * Such a key has a slice to itself, so a newer entry can take the place of the corrupt one.
 */
export function replacementOf(
  runs: readonly Run[],
  range: KeyRange,
  ownerPrefixBytes: number,
  corruptTable?: number,
): Slice {
  const isOwnerless = range.from.length < ownerPrefixBytes && equalBytes(range.to, keyAfter(range.from));
  const [newest] = isOwnerless ? runs.flatMap(({ slices }) => overlapping(slices, range)) : [];
  const isExact =
    newest !== undefined && equalBytes(newest.from, range.from) && equalBytes(newest.to, range.to);
  return isExact && newest.table !== undefined && newest.table.number !== corruptTable
    ? newest
    : corruptSlice(range);
}
