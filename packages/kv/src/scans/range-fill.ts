import { keyAfter } from '@flotilla/base';
import type { DryRun, StateStore, StateView } from '@flotilla/ports';
import { keyUnder, kindPrefixEnd } from '../records/keys.ts';
import type { Shard } from '../shards/shard.ts';
import { CACHED_RECORD_BYTES_MAX, type RangeChunk } from './range-chunk.ts';
import { KEYS_END } from './scan-bounds.ts';

/** About half a millisecond of work. */
const STEP_SHARDS = 8;

export interface FillLimits {
  readonly shardRecords: number;
  readonly bytes: number;
}

/**
 * Reads a range of a group into one chunk, a few shards at a time. It starts at one end of the range, and gives up the other
 * end wherever a limit is reached. The chunk must receive the writes between the steps.
 */
export class RangeFill {
  readonly chunk: RangeChunk;
  readonly #store: StateStore;
  readonly #unread: Shard[];
  readonly #reverse: boolean;
  readonly #limits: FillLimits;

  constructor(
    store: StateStore,
    shards: readonly Shard[],
    chunk: RangeChunk,
    reverse: boolean,
    limits: FillLimits,
  ) {
    this.chunk = chunk;
    this.#store = store;
    this.#unread = [...shards];
    this.#reverse = reverse;
    this.#limits = limits;
  }

  get isDone(): boolean {
    return this.#unread.length === 0;
  }

  /** Loads the blocks of the next step while reads wait for the disk. Returns true if it will call `done`. */
  prefetch(done: () => void): boolean {
    if (this.#store.isCold !== true) return false;
    const dryRuns = this.#unread.slice(-STEP_SHARDS).map(
      (shard): DryRun =>
        (view) =>
          this.#scan(view, shard, () => undefined),
    );
    return this.#store.prefetch?.([], done, dryRuns) ?? false;
  }

  step(): void {
    for (const shard of this.#unread.splice(-STEP_SHARDS)) {
      if (shard.ranges === undefined) continue;
      const next = this.#scan(this.#store, shard, (name, stored) => this.set(shard, name, stored));
      if (next !== undefined && this.chunk.covers(next)) this.#stopAt(next);
    }
  }

  set(shard: Shard, name: Uint8Array, stored: Uint8Array | undefined): void {
    const { chunk } = this;
    if (!chunk.covers(name)) return;
    chunk.set(shard, name, stored);
    if (chunk.liveBytes > this.#limits.bytes && chunk.length > 2)
      this.#stopAt(chunk.name(chunk.length >> 1).slice());
  }

  /** Gives up `name` and everything beyond it. */
  #stopAt(name: Uint8Array): void {
    const { chunk } = this;
    if (this.#reverse) chunk.narrow(keyAfter(name), chunk.to);
    else chunk.narrow(chunk.from, name);
  }

  /** Returns the first name that it has not visited, if the shard has too many records in the range. */
  #scan(
    view: StateView,
    { recordHead }: Shard,
    visit: (name: Uint8Array, stored: Uint8Array) => void,
  ): Uint8Array | undefined {
    const { from, to } = this.chunk;
    let left = this.#limits.shardRecords;
    let next: Uint8Array | undefined;
    view.scan(
      keyUnder(recordHead, from),
      to === KEYS_END ? kindPrefixEnd(recordHead) : keyUnder(recordHead, to),
      (key, stored, readWhole) => {
        const name = key.subarray(recordHead.length);
        if (left-- === 0) next = Uint8Array.from(name);
        else
          visit(
            name,
            readWhole === undefined || stored.length > CACHED_RECORD_BYTES_MAX ? stored : readWhole(),
          );
        return next === undefined;
      },
      { reverse: this.#reverse, isLazy: true },
    );
    return next;
  }
}
