import type { SearchBounds } from '../search-spec.ts';

/**
 * The cluster starts with shard 0 in group 1 and shard 1 in group 2. A key is named after its hash modulo 8: keys 0, 2 and 6
 * start in shard 0, the first doubling takes 2 and 6 to shard 2, and the second takes 6 to shard 6.
 */
export type Key = 0 | 1 | 2 | 3 | 6;

/** A client call. The first key of a transaction is in its home. */
export type Call =
  | { readonly kind: 'append'; readonly key: Key }
  | { readonly kind: 'deleteRange' }
  | { readonly kind: 'transaction'; readonly keys: readonly Key[] };

/** The splits of one stage are concurrent, and may be repeated in any later stage. A move goes to the other group. */
type Stage = { readonly split: readonly number[]; readonly depth: number } | { readonly move: number };

export interface Bounds extends SearchBounds {
  /** The keys that exist at the start. */
  readonly keys: readonly Key[];
  /** All are concurrent. */
  readonly calls: readonly Call[];
  readonly stages: readonly Stage[];
}

const search = { isLarge: false, walks: false, patches: [] };
const splitAndMove: readonly Stage[] = [{ split: [0], depth: 0 }, { move: 2 }];
const twice: readonly Stage[] = [...splitAndMove, { split: [2], depth: 1 }];
const append = (key: Key): Call => ({ kind: 'append', key });
const transaction = (...keys: Key[]): Call => ({ kind: 'transaction', keys });

export const allBounds: readonly Bounds[] = [
  {
    ...search,
    name: 'appends',
    about: 'an append in each half, and a move',
    keys: [0, 2],
    calls: [append(0), append(2)],
    stages: splitAndMove,
  },
  {
    ...search,
    name: 'range',
    about: 'a range delete of one key per step, across two splits with a move between them',
    keys: [0, 2, 6],
    calls: [{ kind: 'deleteRange' }],
    stages: twice,
  },
  {
    ...search,
    name: 'home',
    about: 'a transaction whose home splits and moves',
    keys: [2],
    calls: [transaction(2, 0, 1)],
    stages: splitAndMove,
  },
  {
    ...search,
    name: 'participant',
    about: 'a transaction whose participant splits and moves',
    keys: [2],
    calls: [transaction(1, 0, 2)],
    stages: splitAndMove,
  },
  {
    ...search,
    name: 'both',
    about: 'a transaction and an append while both shards split, and a move',
    keys: [],
    calls: [transaction(2, 3), append(3)],
    stages: [{ split: [0, 1], depth: 0 }, { move: 0 }],
    isLarge: true,
  },
  {
    ...search,
    name: 'range-and-append',
    about: 'as range, with a concurrent append',
    keys: [0, 2, 6],
    calls: [{ kind: 'deleteRange' }, append(6)],
    stages: twice,
    isLarge: true,
  },
];
