import { encodeFilter, FilterKind, features, type Op, Status, type WatchFilter } from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { type ClientFailure, cursorExpired, failure } from '../failure.ts';
import { Bulk } from '../operations/bulk.ts';
import { unexpectedStatus } from '../operations/get-many.ts';
import { Phase, WriteOperation } from '../operations/operation.ts';
import { prefixRange, taggedPrefix } from '../operations/range.ts';
import type { ShardId } from '../routing/routes.ts';

export function historyLost(shard: number): ClientFailure {
  return {
    ...cursorExpired(`shard ${shard} no longer has all changes after the cursor`),
    details: { shard },
  };
}

/** A key whose shard holds every matching key, if there is one. */
function shardKeyOf({ kind, key }: WatchFilter): Uint8Array | undefined {
  return kind === FilterKind.key ? key : taggedPrefix(prefixRange(key));
}

/** The shards that can hold matching keys. */
export function shardsOfFilter({ routes, ports }: ClientCore, filter: WatchFilter): ShardId[] {
  return routes.shards(ports.hasher, shardKeyOf(filter), prefixRange(filter.key));
}

/** The halves of a split shard that can hold matching keys. */
export function halvesOfFilter(
  { routes, ports }: ClientCore,
  filter: WatchFilter,
  parent: ShardId,
): ShardId[] {
  const key = shardKeyOf(filter);
  return routes
    .children(parent)
    .filter((half) =>
      key === undefined
        ? routes.overlaps(half, prefixRange(filter.key))
        : routes.holds(half, key, ports.hasher),
    );
}

class Item extends WriteOperation {
  readonly #owner: FeedCommands;
  constructor(owner: FeedCommands) {
    super();
    this.waitsWhileClosed = false;
    this.#owner = owner;
  }
  settled(): void {
    this.#owner.itemSettled(this);
  }
}

export interface FeedRequest {
  readonly op: typeof Op.openFeed | typeof Op.renewFeed;
  readonly filter: WatchFilter;
  readonly timeoutMs: number;
}

/** Opens or renews a feed in each shard of a watch. */
export class FeedCommands extends Bulk<Item> {
  /** By shard: its revision after `openFeed`, or the feed's floor after `renewFeed`. A shard that has split has none. */
  readonly revisions: Map<number, number> = new Map();
  /** The failure is that a shard has no room for the feed. */
  isFull = false;
  readonly #request: FeedRequest;
  readonly #shards: readonly ShardId[];
  readonly #body: Uint8Array;
  readonly #done: (all: FeedCommands) => void;
  readonly #items: Item[] = [];

  constructor(
    core: ClientCore,
    request: FeedRequest,
    shards: readonly ShardId[],
    done: (all: FeedCommands) => void,
  ) {
    super(core, shards.length, request.timeoutMs);
    this.#shards = shards;
    this.#request = request;
    this.#body = encodeFilter(request.filter);
    this.#done = done;
  }

  /** Whether every result will come from a command that has yet to be sent. */
  get isUnsent(): boolean {
    return this.#items.every(({ phase, doubtful }) => phase === Phase.queued && !doubtful);
  }

  protected create(index: number): Item {
    const { op, filter } = this.#request;
    const format = filter.previous === true ? features.watchPolicy : features.watches;
    const item = Object.assign(new Item(this), this.#shards[index], { op, format, value: this.#body });
    this.#items.push(item);
    return item;
  }

  protected take({ shard, result }: Item): ClientFailure | undefined {
    if (result === undefined || result.status === Status.split) return undefined;
    if (result.status === Status.cursorExpired) return historyLost(shard);
    if (result.status === Status.tooManyFeeds) {
      this.isFull = true;
      return tooManyFeeds(shard, this.#request.filter);
    }
    if (result.status !== Status.ok) return unexpectedStatus('watch', result.status);
    this.revisions.set(shard, result.version);
    return undefined;
  }

  protected finished(): void {
    this.#done(this);
  }
}

function tooManyFeeds(shard: number, { kind }: WatchFilter): ClientFailure {
  const name = kind === FilterKind.key ? 'keys' : 'prefixes';
  const message = `this user watches too many ${name} in shard ${shard}: end a watch, watch a common prefix instead, or raise the lower of two limits: \`flotilla policy --watch-feeds\`, and the memory of the stores`;
  return failure('overloaded', message, 'not-applied', { shard });
}
