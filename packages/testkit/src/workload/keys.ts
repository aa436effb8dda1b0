/** Workload keys, grouped by the operations they receive. Each kind has its own checks. */

/** Records with a TTL. They sort after all history keys, so scans list them last. */
export const EXPIRING_PREFIX = 'tmp/';
/** Expiring records that any worker may overwrite or delete. */
export const SHARED_EXPIRING_PREFIX = 'tmp/any/';
/** Expiring records private to one worker, which must exist until they expire. */
export const OWN_EXPIRING_PREFIX = 'tmp/own/';
/** The keys of the check of atomic reads. They also sort after all history keys. */
export const SEQUENCE_PREFIX = 'writes/';

export interface KeySpace {
  /** Receive mixed operations and are checked for linearizability. */
  readonly registers: readonly string[];
  /** The keys that are only appended to, with unique IDs. */
  readonly lists: readonly string[];
  /** The keys that are only incremented. */
  readonly counters: readonly string[];
}

export function keySpace(registers: number, lists: number, counters: number): KeySpace {
  const names = (prefix: string, count: number): string[] => {
    // Zero-pad so that key order equals numeric order, which range deletions rely on.
    const digits = Math.max(3, String(count - 1).length);
    return Array.from({ length: count }, (_, at) => `${prefix}/${String(at).padStart(digits, '0')}`);
  };
  return {
    registers: names('reg', registers),
    lists: names('list', lists),
    counters: names('sum', counters),
  };
}

export function allKeys(keys: KeySpace): readonly string[] {
  return [...keys.registers, ...keys.lists, ...keys.counters];
}
