import { encodeFilter, FilterKind, type Op, Status, type WatchFilter, watchLimits } from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { type ClientFailure, failure } from '../failure.ts';
import { Bulk } from '../operations/bulk.ts';
import { unexpectedStatus } from '../operations/get-many.ts';
import { WriteOperation } from '../operations/operation.ts';
import type { ShardId } from '../routing/routes.ts';

export function cursorExpired(why: string): ClientFailure {
  return failure('cursor-expired', `${why}: start a new watch without a cursor, then read the keys again`);
}

export function historyLost(shard: number): ClientFailure {
  return {
    ...cursorExpired(`shard ${shard} no longer has all changes after the cursor`),
    details: { shard },
  };
}

class Item extends WriteOperation {
  readonly #owner: FeedCommands;
  constructor(owner: FeedCommands) {
    super();
    this.#owner = owner;
  }
  settled(): void {
    this.#owner.itemSettled(this);
  }
}

export interface FeedRequest {
  readonly op: typeof Op.openFeed | typeof Op.renewFeed;
  readonly filter: WatchFilter;
  readonly shards: readonly ShardId[];
  readonly timeoutMs: number;
}

/** Opens or renews a feed in each shard of a watch. */
export class FeedCommands extends Bulk<Item> {
  /** By shard: its revision after `openFeed`, or the feed's floor after `renewFeed`. */
  readonly revisions: Map<number, number> = new Map();
  /** A shard has split, so the commands must be sent again, to its halves. */
  hasSplit = false;
  readonly #request: FeedRequest;
  readonly #body: Uint8Array;
  readonly #done: (all: FeedCommands) => void;

  constructor(core: ClientCore, request: FeedRequest, done: (all: FeedCommands) => void) {
    super(core, request.shards.length, request.timeoutMs);
    this.#request = request;
    this.#body = encodeFilter(request.filter);
    this.#done = done;
  }

  protected create(index: number): Item {
    const { op, shards } = this.#request;
    return Object.assign(new Item(this), { op, ...shards[index], value: this.#body });
  }

  protected take({ shard, result }: Item): ClientFailure | undefined {
    if (result === undefined) return undefined;
    if (result.status === Status.split) {
      this.hasSplit = true;
      return undefined;
    }
    if (result.status === Status.cursorExpired) return historyLost(shard);
    if (result.status === Status.tooManyFeeds) return tooManyFeeds(shard, this.#request.filter);
    if (result.status !== Status.ok) return unexpectedStatus('watch', result.status);
    this.revisions.set(shard, result.version);
    return undefined;
  }

  protected finished(): void {
    this.#done(this);
  }
}

function tooManyFeeds(shard: number, { kind }: WatchFilter): ClientFailure {
  const limit =
    kind === FilterKind.key ? `${watchLimits.keyFeeds} keys` : `${watchLimits.prefixFeeds} prefixes`;
  const minutes = watchLimits.feedIdle / 60_000;
  const advice = `watch a common prefix instead, or retry ${minutes} minutes after another watch has ended`;
  return failure('overloaded', `${limit} are already watched in shard ${shard}: ${advice}`, 'not-applied', {
    shard,
  });
}
