import { binaryText, EMPTY_BYTES, keyAfter, prefixEnd } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import { hasHashTag } from '@flotilla/wire/internal/extent';
import { GROUP_QUEUES_MAX, type QueueFigures, queuePrefixLength } from '@flotilla/wire/internal/work-queues';
import { type Shard, ShardState } from '../shards/shard.ts';
import type { ShardTable } from '../shards/shard-table.ts';
import { countJobs } from './count-jobs.ts';
import { KeyReader, type Steps } from './key-reader.ts';
import { searchQueues } from './search.ts';

/** The keys of a partly searched shard that each further request reads. */
const SWEEP_KEYS = 2_000;

interface Known {
  readonly prefixes: Map<string, Uint8Array>;
  search: 'needed' | 'running' | 'partial' | 'complete';
  /** After a partial search, the keys before this one have been read in order. */
  sweptTo: Uint8Array;
}

export interface FoundQueues {
  readonly prefixes: readonly Uint8Array[];
  /** The search has not examined all keys. */
  readonly isPartial: boolean;
  /** The group has more queues than it remembers. */
  readonly isTruncated: boolean;
}

/**
 * Finds the work queues of a group's shards, and counts their jobs. A replica remembers the queues in which it has created
 * a record, and searches each shard once for the others. If that search is partial, later requests read the shard piece by piece.
 * Apply does not depend on any of this.
 *
 * The caller must abandon the steps for a shard once that copy no longer serves.
 */
export class QueueFinder {
  readonly #view: StateView;
  readonly #shards: ShardTable;
  readonly #known = new Map<number, Known>();
  #count = 0;

  constructor(view: StateView, shards: ShardTable) {
    this.#view = view;
    this.#shards = shards;
  }

  /** Must be called for each new record. */
  created(shard: Shard, key: Uint8Array): void {
    const length = queuePrefixLength(key);
    if (length > 0) this.#add(this.#of(shard.number), key.subarray(0, length));
  }

  /** Must be called when a shard gains records without a call of `created`. */
  changed(shard: Shard): void {
    const known = this.#known.get(shard.number);
    if (known !== undefined) known.search = 'needed';
  }

  /** Returns the queues that have a key in a serving shard. */
  *find(number: number, nowMs: () => number): Steps<FoundQueues> {
    if (this.#count === GROUP_QUEUES_MAX) this.#forgetFormerShards();
    const keys = this.#keys(number, nowMs);
    const known = this.#of(number);
    for (const [name, prefix] of [...known.prefixes]) {
      // It is forgotten in the step of the read, because a later step could follow a write.
      let isEmpty = true;
      const page = keys.page(prefix, prefixEnd(prefix), 1, () => (isEmpty = false));
      const { value: cost } = page.next();
      if (isEmpty && known.prefixes.delete(name)) this.#count--;
      yield cost as number;
    }
    const isSearched = (): boolean => known.search === 'partial' || known.search === 'complete';
    if (known.search === 'partial') yield* this.#sweep(known, keys);
    else if (!isSearched() && this.#count < GROUP_QUEUES_MAX) {
      known.search = 'running';
      known.sweptTo = EMPTY_BYTES;
      const isComplete = yield* searchQueues(keys, (prefix) => this.#add(known, prefix));
      if (known.search === 'running') known.search = isComplete ? 'complete' : 'partial';
    }
    const isTruncated = !isSearched() && this.#count === GROUP_QUEUES_MAX;
    const isPartial = !isTruncated && known.search !== 'complete';
    return { prefixes: [...known.prefixes.values()], isPartial, isTruncated };
  }

  count(number: number, prefix: Uint8Array, nowMs: () => number, countMax: number): Steps<QueueFigures> {
    return countJobs(this.#keys(number, nowMs), prefix, Math.floor(nowMs()), countMax);
  }

  *#sweep(known: Known, keys: KeyReader): Steps<void> {
    const last = yield* keys.page(known.sweptTo, undefined, SWEEP_KEYS, (key) => {
      const length = queuePrefixLength(key);
      return length === 0 || this.#add(known, key.subarray(0, length));
    });
    if (known.search !== 'partial') return;
    if (last === undefined) known.search = 'complete';
    else known.sweptTo = keyAfter(last);
  }

  #keys(number: number, nowMs: () => number): KeyReader {
    return new KeyReader(this.#view, this.#shards.get(number) as Shard, nowMs);
  }

  #of(number: number): Known {
    const known = this.#known.get(number) ?? { prefixes: new Map(), search: 'needed', sweptTo: EMPTY_BYTES };
    this.#known.set(number, known);
    return known;
  }

  /** Returns false if there is no room. The shard is then searched again when there is. */
  #add(known: Known, prefix: Uint8Array): boolean {
    const name = binaryText(prefix);
    // After `{}` in the namespace, the keys of a queue are in all shards.
    if (known.prefixes.has(name) || !hasHashTag(prefix)) return true;
    if (this.#count === GROUP_QUEUES_MAX) {
      known.search = 'needed';
      return false;
    }
    known.prefixes.set(name, new Uint8Array(prefix));
    this.#count++;
    return true;
  }

  #forgetFormerShards(): void {
    for (const [number, { prefixes }] of this.#known) {
      if (this.#shards.get(number)?.state === ShardState.serving) continue;
      this.#known.delete(number);
      this.#count -= prefixes.size;
    }
  }
}
