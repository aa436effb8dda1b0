import { utf8Decode, utf8Encode } from '@flotilla/base';
import { WatchStream } from '@flotilla/client/core';
import { FilterKind, shardOf } from '@flotilla/wire';
import { CheckFailure } from '../../checkers/failure.ts';
import { type AppliedChange, type AppliedHistory, WatchOrder } from '../../checkers/watch-order.ts';
import type { SimWorld } from '../../world/sim-world.ts';
import { EXPIRING_PREFIX } from '../keys.ts';
import type { Activity } from './activity.ts';
import type { Caller } from './caller.ts';
import { runTask, type Task, wait } from './task.ts';
import { atomic } from './transaction.ts';

const PREFIXES = ['watch/0/', 'watch/1/'] as const;
/** Keys with a hash tag share a shard, so that one command or time entry changes several of them. */
const KEYS = PREFIXES.flatMap((prefix) =>
  ['a', 'b', 'c', '{w}d', '{w}e', '{w}f'].map((name) => prefix + name),
);

/** The filters overlap, and the last two see the writes of other activities. */
const FILTERS: readonly (readonly [FilterKind, string])[] = [
  [FilterKind.prefix, 'watch/'],
  [FilterKind.prefix, 'watch/0/'],
  [FilterKind.key, 'watch/1/{w}d'],
  [FilterKind.prefix, 'bank/1/'],
  [FilterKind.prefix, EXPIRING_PREFIX],
];

/** A consumer that saves its cursor with each event. After its client crashes, any other may continue from there. */
class Subscription {
  readonly #kind: FilterKind;
  readonly #key: string;
  readonly #history: AppliedHistory;
  readonly #shardOf: (key: string) => number;
  #consumer: Caller | undefined;
  #saved: { readonly order: WatchOrder; cursor: () => string } | undefined;

  constructor(kind: FilterKind, key: string, history: AppliedHistory, shardOfKey: (key: string) => number) {
    this.#shardOf = shardOfKey;
    this.#kind = kind;
    this.#key = key;
    this.#history = history;
  }

  get isCurrent(): boolean {
    return this.#saved?.order.isCurrent === true;
  }

  /** Starts to consume in the caller's process, unless a live process does. */
  attend(caller: Caller): void {
    if (this.#consumer?.client.gate.isDead === false) return;
    this.#consumer = caller;
    runTask(this.#consume(caller), (step) => caller.client.timers.soon(step));
  }

  *#consume(caller: Caller): Task {
    const { random, context } = caller;
    const name = `the watch on ${this.#key}`;
    const matches = (key: string): boolean =>
      this.#kind === FilterKind.key ? key === this.#key : key.startsWith(this.#key);
    const order = this.#saved?.order ?? new WatchOrder(name, this.#history, matches);
    const options = {
      filter: { kind: this.#kind, key: utf8Encode(this.#key) },
      cursor: this.#saved?.cursor(),
      timeoutMs: caller.timeoutMs(),
    };
    let wake = (): void => {};
    const stream = new WatchStream(caller.core, options, () => wake());
    const change = (): Task =>
      wait((done) => {
        wake = () => {
          wake = () => {};
          done();
        };
      });
    stream.start();
    while (stream.startCursor === undefined && stream.failure === undefined) yield* change();
    const { startCursor } = stream;
    if (startCursor !== undefined) {
      if (this.#saved === undefined) order.ready();
      else context.counts.resumedWatches++;
      this.#saved ??= { order, cursor: () => startCursor };
      const saved = this.#saved;
      while (stream.failure === undefined) {
        const event = stream.take();
        if (event === undefined) {
          yield* change();
          continue;
        }
        const key = utf8Decode(event.key);
        const value = event.createVersion === 0 ? undefined : utf8Decode(event.value);
        context.counts.watchEvents++;
        caller.completed(() => `received revision ${event.revision} of ${key} from ${name}`);
        order.delivered({ ...event, key, value }, this.#shardOf(key));
        saved.cursor = event.cursor;
        // A slow consumer lets events gather in the buffer and in the shards.
        if (random.chance(0.05)) yield* caller.sleep(300 * random.unit());
        if (random.chance(0.02)) stream.giveUp('aborted', 'the consumer has stopped');
      }
    }
    const { failure } = stream;
    if (failure !== undefined && failure.code !== 'aborted') {
      if (startCursor !== undefined || failure.code === 'cursor-expired')
        throw new CheckFailure('watch', `${name} ended with ${failure.code}: ${failure.message}`);
      caller.outcomeOf(failure);
    }
    // Some consumers start over, on a feed that already has events.
    if (random.chance(0.2)) this.#saved = undefined;
    this.#consumer = undefined;
  }
}

/** Every kind of write to watched keys, and watches whose events are compared with the applied history. */
export class Watches implements Activity {
  readonly #subscriptions: readonly Subscription[];

  constructor(world: SimWorld, shardCountMax: number) {
    const shardOfKey = (key: string): number => shardOf(utf8Encode(key), shardCountMax, world.hasher);
    const history = new Map<number, AppliedChange[]>();
    let order = 0;
    world.recordListeners.push((change) => {
      const shard = shardOfKey(change.key);
      const changes = history.get(shard) ?? [];
      changes.push({ ...change, order: order++ });
      history.set(shard, changes);
    });
    this.#subscriptions = FILTERS.map(([kind, key]) => new Subscription(kind, key, history, shardOfKey));
  }

  *step(caller: Caller): Task {
    const { random } = caller;
    caller.pick(this.#subscriptions).attend(caller);
    const key = caller.pick(KEYS);
    const value = caller.uniqueId();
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
    while (!this.#subscriptions.every(({ isCurrent }) => isCurrent)) {
      for (const subscription of this.#subscriptions) subscription.attend(caller);
      yield* caller.sleep(100);
    }
  }
}
