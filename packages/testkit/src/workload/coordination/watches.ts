import { runTask, type Task, utf8Decode, utf8Encode } from '@flotilla/base';
import { FilterKind } from '@flotilla/wire';
import { ChangeHistory } from '../../checkers/change-history.ts';
import { CheckFailure } from '../../checkers/failure.ts';
import { WatchOrder } from '../../checkers/watch-order.ts';
import { ARCHIVE_PREFIX } from '../../tiering/archive-worker.ts';
import type { SimWorld } from '../../world/sim-world.ts';
import { EXPIRING_PREFIX } from '../keys.ts';
import type { Activity } from './activity.ts';
import type { Caller } from './caller.ts';
import { atomic } from './transaction.ts';
import { TaskWatch, WatchLimits } from './watch-limits.ts';

const PREFIXES = ['watch/0/', 'watch/1/'] as const;
/** Keys with a hash tag share a shard, so that one command or time entry changes several of them. */
const KEYS = PREFIXES.flatMap((prefix) =>
  ['a', 'b', 'c', '{w}d', '{w}e', '{w}f'].map((name) => prefix + name),
);

/** Every filter with several watches matches it. */
const SHARED_KEY = 'watch/1/{w}d';

interface Filter {
  readonly kind: FilterKind;
  readonly key: string;
  readonly previous?: boolean;
  /** One client runs this many watches of it, which share their polls. */
  readonly watches?: number;
}

/** The filters overlap, and the last two see the writes of other activities. */
const FILTERS: readonly Filter[] = [
  { kind: FilterKind.prefix, key: 'watch/', watches: 3 },
  { kind: FilterKind.prefix, key: 'watch/', previous: true },
  { kind: FilterKind.prefix, key: 'watch/0/' },
  { kind: FilterKind.key, key: SHARED_KEY, previous: true, watches: 2 },
  { kind: FilterKind.prefix, key: 'bank/1/', previous: true },
  { kind: FilterKind.prefix, key: EXPIRING_PREFIX },
];
/** The other watched values are overwritten too soon to become cold. */
const ARCHIVE_FILTER: Filter = { kind: FilterKind.prefix, key: `${ARCHIVE_PREFIX}1`, previous: true };
/** Two events fill such a buffer, which makes its watch leave a shared poller. */
const SMALL_BUFFER_BYTES = 200;
const BURST_WRITES = 10;

/** What the subscriptions of a run share. */
interface Watched {
  readonly history: ChangeHistory;
  /** Whether the run may have a small watch policy. */
  readonly isLimited: () => boolean;
}

/** A consumer that saves its cursor with each event. After its client crashes, any other may continue from there. */
class Subscription {
  readonly #filter: Filter;
  readonly #watched: Watched;
  #consumer: Caller | undefined;
  #watch: TaskWatch | undefined;
  #saved: { readonly order: WatchOrder; cursor: () => string } | undefined;

  constructor(filter: Filter, watched: Watched) {
    this.#filter = filter;
    this.#watched = watched;
  }

  get isCurrent(): boolean {
    return this.#saved?.order.isCurrent === true;
  }

  /** The caller that consumes, if its process is alive. */
  get consumer(): Caller | undefined {
    return this.#consumer?.client.gate.isDead === false ? this.#consumer : undefined;
  }

  /** Starts to consume in the caller's process, unless a live process does. */
  attend(caller: Caller): void {
    if (this.consumer !== undefined) return;
    this.#consumer = caller;
    runTask(this.#consume(caller), { schedule: (step) => caller.client.timers.soon(step) });
  }

  /** Ends the current watch, if its process is alive. The next one resumes its cursor. */
  interrupt(): void {
    const { consumer } = this;
    const watch = this.#watch;
    consumer?.client.timers.soon(() => watch?.end());
  }

  *#consume(caller: Caller): Task {
    const { random, context } = caller;
    const { kind, key: watchedKey, previous: withPrevious = false } = this.#filter;
    const name = `the watch on ${watchedKey}`;
    const matches = (key: string): boolean =>
      kind === FilterKind.key ? key === watchedKey : key.startsWith(watchedKey);
    const { history } = this.#watched;
    const order = this.#saved?.order ?? new WatchOrder(name, history.parts, matches, withPrevious);
    const watch = new TaskWatch(caller, {
      filter: { kind, key: utf8Encode(watchedKey), previous: withPrevious },
      cursor: this.#saved?.cursor(),
      bufferBytes: random.chance(0.3) ? SMALL_BUFFER_BYTES : undefined,
    });
    this.#watch = watch;
    const startCursor = yield* watch.start();
    if (startCursor !== undefined) {
      if (this.#saved === undefined) order.ready();
      else context.counts.resumedWatches++;
      this.#saved ??= { order, cursor: () => startCursor };
      const saved = this.#saved;
      for (let event = yield* watch.next(); event !== undefined; event = yield* watch.next()) {
        const key = utf8Decode(event.key);
        const value = event.createVersion === 0 ? undefined : utf8Decode(event.value);
        const previous = event.previous && utf8Decode(event.previous);
        const { revision } = event;
        context.counts.watchEvents++;
        caller.completed(() => `received revision ${revision} of ${key} from ${name}`);
        order.delivered(
          { ...event, key, value, previous },
          history.partOf(key),
          history.neighboursOf(key, matches),
        );
        saved.cursor = event.cursor;
        // A slow consumer lets events gather in the buffer and in the shards.
        if (random.chance(0.05)) yield* caller.sleep(300 * random.unit());
        if (random.chance(0.02)) watch.end();
      }
    }
    const { failure } = watch.stream;
    if (failure?.code === 'cursor-expired' && this.#mayExpire(order)) {
      context.counts.expiredWatches++;
      this.#saved = undefined;
    } else if (failure !== undefined && failure.code !== 'aborted') {
      if (startCursor !== undefined || failure.code === 'cursor-expired')
        throw new CheckFailure('watch', `${name} ended with ${failure.code}: ${failure.message}`);
      caller.outcomeOf(failure);
    }
    // Some consumers start over, on a feed that already has events.
    if (random.chance(0.2)) this.#saved = undefined;
    this.#consumer = undefined;
  }

  /**
   * Whether the watch may end with an expired cursor. Retention ends only a watch that it deprives of an event. The
   * feed of a key can also be evicted during an outage.
   */
  #mayExpire(order: WatchOrder): boolean {
    return this.#watched.isLimited() && (order.mayBeBehind || this.#filter.kind === FilterKind.key);
  }
}

/** Starts a subscription in the process that runs the others of its filter, so that they share polls. */
function attendTogether(caller: Caller, alike: readonly Subscription[], subscription: Subscription): void {
  subscription.attend(alike.find(({ consumer }) => consumer !== undefined)?.consumer ?? caller);
}

/** Pollers merge at different positions only if an event arrives within a round trip of the moment at which one catches up. */
function* rejoinDuringWrites(caller: Caller, alike: readonly Subscription[]): Task {
  for (let count = 0; count < BURST_WRITES; count++) {
    for (const subscription of alike) attendTogether(caller, alike, subscription);
    if (count % 2 === 1) caller.pick(alike).interrupt();
    const key = caller.random.chance(0.5) ? SHARED_KEY : caller.pick(KEYS);
    yield* caller.write(key, { kind: 'put', value: caller.uniqueId() });
  }
}

/** Every kind of write to watched keys, and watches whose events are compared with the applied history. */
export class Watches implements Activity {
  readonly keys: readonly string[] = KEYS;
  /** By filter. */
  readonly #subscriptions: readonly (readonly Subscription[])[];
  /** The first step decides whether the run has limits. */
  #isUndecided = true;
  #limits: WatchLimits | undefined;

  constructor(world: SimWorld, shardCountMax: number | undefined, hasArchive: boolean) {
    const history = new ChangeHistory(world, shardCountMax);
    const watched = { history, isLimited: () => this.#limits !== undefined };
    this.#subscriptions = [...FILTERS, ...(hasArchive ? [ARCHIVE_FILTER] : [])].map((filter) =>
      Array.from({ length: filter.watches ?? 1 }, () => new Subscription(filter, watched)),
    );
  }

  *step(caller: Caller): Task {
    const { random } = caller;
    if (this.#isUndecided && random.chance(0.5)) this.#limits = new WatchLimits();
    this.#isUndecided = false;
    const alike = caller.pick(this.#subscriptions);
    attendTogether(caller, alike, caller.pick(alike));
    if (alike.length > 1 && random.chance(0.2)) yield* rejoinDuringWrites(caller, alike);
    if (this.#limits !== undefined && random.chance(0.05)) yield* this.#limits.step(caller);
    const key = caller.pick(KEYS);
    const value = caller.uniqueValue(0.7);
    const dice = random.below(100);
    if (dice < 35) yield* caller.write(key, { kind: 'put', value });
    else if (dice < 55) yield* caller.write(key, { kind: 'put', value }, 1 + random.below(200));
    else if (dice < 62) yield* caller.write(key, { kind: 'put', value, condition: { kind: 'absent' } });
    else if (dice < 70) yield* caller.write(key, { kind: 'append', value });
    else if (dice < 78) yield* caller.write(key, { kind: 'delete' });
    else if (dice < 81) yield* caller.deletePrefix(caller.pick(PREFIXES));
    else {
      yield* atomic(caller, (tx) => {
        for (const each of [key, caller.pick(KEYS), caller.pick(KEYS)])
          tx.write(each, random.chance(0.3) ? undefined : value);
      });
    }
  }

  *finish(caller: Caller): Task {
    const subscriptions = this.#subscriptions.flat();
    while (!subscriptions.every(({ isCurrent }) => isCurrent)) {
      for (const subscription of subscriptions) subscription.attend(caller);
      yield* caller.sleep(100);
    }
    if (this.#limits !== undefined) yield* this.#limits.finish(caller);
  }
}
