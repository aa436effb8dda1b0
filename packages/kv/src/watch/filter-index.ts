import { FilterKind, type WatchFilter } from '@flotilla/wire';

/** Filters of one kind, in the order of their keys. */
interface FilterList<T> {
  readonly filters: T[];
  /** The key of each filter. A group's shards share the bytes, so a search reads less memory than it would through `filters`. */
  readonly keys: Uint8Array[];
}

/**
 * Finds the filters that match a key. It runs for every write to a shard with feeds, so it searches sorted arrays
 * and allocates nothing unless a filter matches.
 */
export class FilterIndex<T extends WatchFilter> {
  readonly #keys: FilterList<T> = { filters: [], keys: [] };
  readonly #prefixes: FilterList<T> = { filters: [], keys: [] };

  get({ kind, key }: WatchFilter): T | undefined {
    return findEqual(this.#listOf(kind), key);
  }

  /** Adds a filter, which must not be in the index. */
  add(filter: T): void {
    const { filters, keys } = this.#listOf(filter.kind);
    const at = lastNotAfter(keys, filter.key, filter.key.length) + 1;
    filters.splice(at, 0, filter);
    keys.splice(at, 0, filter.key);
  }

  /** Removes a filter, which must be in the index. */
  delete({ kind, key }: T): void {
    const { filters, keys } = this.#listOf(kind);
    const at = lastNotAfter(keys, key, key.length);
    filters.splice(at, 1);
    keys.splice(at, 1);
  }

  /** Returns undefined if no filter matches. */
  matching(key: Uint8Array): readonly T[] | undefined {
    const equal = findEqual(this.#keys, key);
    let found = equal === undefined ? undefined : [equal];
    // The remaining matches are prefixes of the first `length` bytes of the key. They sort at or before those bytes,
    // so they are also prefixes of whichever filter is nearest.
    for (let length = key.length; length >= 0;) {
      const at = lastNotAfter(this.#prefixes.keys, key, length);
      if (at < 0) break;
      const nearest = this.#prefixes.filters[at] as T;
      length = sharedBytes(nearest.key, key, length);
      if (length < nearest.key.length) continue;
      found ??= [];
      found.push(nearest);
      length--;
    }
    return found;
  }

  #listOf(kind: FilterKind): FilterList<T> {
    return kind === FilterKind.key ? this.#keys : this.#prefixes;
  }
}

/** Returns how many of the first `length` bytes of `key` are also at the start of `other`. */
function sharedBytes(other: Uint8Array, key: Uint8Array, length: number): number {
  const end = Math.min(other.length, length);
  let at = 0;
  while (at < end && other[at] === key[at]) at++;
  return at;
}

/** Returns the index of the last element that does not sort after the first `length` bytes of `key`, or -1. */
function lastNotAfter(list: readonly Uint8Array[], key: Uint8Array, length: number): number {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    const other = list[middle] as Uint8Array;
    const at = sharedBytes(other, key, length);
    const isAfter = at < other.length && (at === length || (other[at] as number) > (key[at] as number));
    if (isAfter) high = middle;
    else low = middle + 1;
  }
  return low - 1;
}

function findEqual<T>({ filters, keys }: FilterList<T>, key: Uint8Array): T | undefined {
  const at = lastNotAfter(keys, key, key.length);
  if (at < 0) return undefined;
  return sharedBytes(keys[at] as Uint8Array, key, key.length) === key.length ? filters[at] : undefined;
}
