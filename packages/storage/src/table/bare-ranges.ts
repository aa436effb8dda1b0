import { compareBytes, keyAfter } from '@flotilla/base';
import type { KeyRange } from '../key-ranges.ts';
import { bareRangeLimits } from '../limits.ts';
import { sortedSet } from '../sorted-tree.ts';

/**
 * Ranges in which scans have met nothing but deletions. A table keeps a deletion until its checkpoint, and whoever takes
 * from the head of a queue, or deletes a range twice, would walk over all of them each time. This saves time and changes
 * no result (decision 60).
 */
export class BareRanges {
  /** No two of them overlap. */
  readonly #ranges = sortedSet<KeyRange>((left, right) => compareBytes(left.from, right.from));
  /** What the scan under way has passed since its last record. */
  #deletions = 0;
  #stretch: KeyRange | undefined;

  /** The scan stands at a deleted key. Returns a bare range around it, beyond which the scan has to go on, or nothing. */
  pass(key: Uint8Array): KeyRange | undefined {
    if (++this.#deletions % bareRangeLimits.strideKeys !== 0) return undefined;
    const known = this.#around(key);
    const passed = known ?? pointAt(key.slice());
    this.#stretch = hull(this.#stretch ?? passed, passed);
    return known;
  }

  /** The scan has met a record, or its end. */
  halt(): void {
    if (this.#stretch !== undefined) this.#join(this.#stretch);
    this.#stretch = undefined;
    this.#deletions = 0;
  }

  /** Something is stored under this key from now on. */
  fill(key: Uint8Array): void {
    const range = this.#ranges.size === 0 ? undefined : this.#around(key);
    if (range === undefined) return;
    const successor = keyAfter(key);
    this.#ranges.delete(range);
    this.#add({ from: range.from, to: successor.slice(0, -1) });
    this.#add({ from: successor, to: range.to });
  }

  clear(): void {
    this.#ranges.clear();
  }

  #around(key: Uint8Array): KeyRange | undefined {
    const range = this.#lastFrom(key);
    return range !== undefined && compareBytes(key, range.to) < 0 ? range : undefined;
  }

  /** The last range that begins at the key or before it. */
  #lastFrom(key: Uint8Array): KeyRange | undefined {
    return this.#ranges.getPairOrNextLower(pointAt(key))?.[0];
  }

  #join(stretch: KeyRange): void {
    let joined = stretch;
    for (let other = this.#lastFrom(stretch.to); other !== undefined; other = this.#lastFrom(stretch.to)) {
      if (compareBytes(other.to, stretch.from) < 0) break;
      this.#ranges.delete(other);
      joined = hull(joined, other);
    }
    this.#add(joined);
  }

  #add(range: KeyRange): void {
    if (compareBytes(range.from, range.to) >= 0) return;
    if (this.#ranges.size === bareRangeLimits.rangesMax) this.clear();
    this.#ranges.set(range, undefined);
  }
}

function pointAt(key: Uint8Array): KeyRange {
  return { from: key, to: key };
}

function hull(left: KeyRange, right: KeyRange): KeyRange {
  return {
    from: compareBytes(left.from, right.from) <= 0 ? left.from : right.from,
    to: compareBytes(left.to, right.to) >= 0 ? left.to : right.to,
  };
}
