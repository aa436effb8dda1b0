import { POLL_BYTES_MAX, type Poll, type WatchFilter } from '@flotilla/wire';
import { EncodedPositions } from '@flotilla/wire/internal/open-polls';

/** With more changed shards, a reply reads all positions. */
const CHANGED_MAX = 64;
/** The most memory that a subscription adds to its poll, apart from its filter. */
export const SUBSCRIPTION_BYTES = 768;

/** What a store remembers of a poll that stays open: how far its client has got, and where there is more. */
export class Subscription {
  readonly filter: WatchFilter;
  readonly positions: EncodedPositions;
  /** The event bytes that the client can still take. */
  bytesLeft: number;
  /** Indexes of positions. Undefined means all. */
  #changed: number[] | undefined = [];

  constructor(body: Uint8Array, { filter, positions, bytesMax }: Poll) {
    this.filter = filter;
    this.positions = new EncodedPositions(body, positions.length);
    this.bytesLeft = Math.min(bytesMax, POLL_BYTES_MAX);
  }

  get hasChanges(): boolean {
    return this.#changed?.length !== 0;
  }

  get changedIndexes(): readonly number[] {
    return this.#changed ?? Array.from({ length: this.positions.count }, (_, index) => index);
  }

  /** Ignores a shard that is not in the poll. */
  markChanged(shard: number): void {
    if (this.#changed === undefined) return;
    const index = this.positions.indexOf(shard);
    if (index < 0 || this.#changed.includes(index)) return;
    if (this.#changed.push(index) > CHANGED_MAX) this.#changed = undefined;
  }

  /** Called when all changes have been sent. `revisions` belong to `changedIndexes`. */
  advance(revisions: readonly number[], bytesLeft: number): void {
    for (const [at, index] of this.changedIndexes.entries())
      this.positions.advance(index, revisions[at] as number);
    this.bytesLeft = bytesLeft;
    this.#changed = [];
  }
}
