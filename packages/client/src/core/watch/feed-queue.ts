import { Fifo } from '@flotilla/base';
import type { TimerId } from '@flotilla/ports';
import { FEED_GRACE_MS, type WatchPosition } from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import type { ClientFailure } from '../failure.ts';
import type { ShardId } from '../routing/routes.ts';
import {
  FeedCommands,
  type FeedRequest,
  halvesOfFilter,
  hasWatchPolicy,
  shardsOfFilter,
} from './feed-commands.ts';

/** The feed commands that a client has in flight, unless one filter needs more. */
const WINDOW_COMMANDS = 1_024;
/** A shard without room is asked again at this interval, until a feed that has just ended would count as unused. */
const FULL_RETRY_MS = 250;
const FULL_WAIT_MS = FEED_GRACE_MS + 2_000;

/** The result of a feed command: each shard's revision after `openFeed`, or its floor after `renewFeed`. */
type Outcome = readonly WatchPosition[] | ClientFailure;

export interface FeedCall {
  /** Ends the call without a result. */
  cancel(): void;
}

interface Call {
  readonly request: FeedRequest;
  done: ((outcome: Outcome) => void) | undefined;
  readonly addedAtMs: number;
  readonly positions: WatchPosition[];
  /** After a split, the shards that have yet to answer. */
  halves?: readonly ShardId[];
  fullSinceMs?: number;
  commands?: FeedCommands | undefined;
  timer?: TimerId;
}

/**
 * Opens and renews feeds in the order of the requests. A prefix takes one command per shard, so thousands of watches that start
 * together would otherwise exceed the client's limit on operations and delay its other calls.
 */
export class FeedQueue {
  readonly #core: ClientCore;
  readonly #waiting = new Fifo<Call>();
  #commands = 0;
  #isStarting = false;

  constructor(core: ClientCore) {
    this.#core = core;
  }

  /** The timeout of the request starts with its turn. */
  add(request: FeedRequest, done: (outcome: Outcome) => void): FeedCall {
    const { clock, timers } = this.#core.ports;
    const call: Call = { request, done, addedAtMs: clock.monoMs(), positions: [] };
    this.#enqueue(call);
    return {
      cancel() {
        call.done = undefined;
        if (call.timer !== undefined) timers.clear(call.timer);
        call.commands?.giveUp('aborted', 'the watch has ended');
      },
    };
  }

  #enqueue(call: Call): void {
    this.#waiting.push(call);
    this.#startWaiting();
  }

  #startWaiting(): void {
    // A call can end at once, and the stack must not grow with the queue.
    if (this.#isStarting) return;
    this.#isStarting = true;
    const window = Math.min(WINDOW_COMMANDS, this.#core.settings.operationsMax / 4);
    while (this.#commands < window && this.#waiting.length > 0) {
      const call = this.#waiting.shift() as Call;
      if (call.done !== undefined) this.#start(call);
    }
    this.#isStarting = false;
  }

  #start(call: Call): void {
    const { ports } = this.#core;
    const shards = call.halves ?? shardsOfFilter(this.#core, call.request.filter);
    this.#commands += shards.length;
    call.commands = new FeedCommands(this.#core, call.request, shards, ({ failure, isFull, revisions }) => {
      this.#commands -= shards.length;
      call.commands = undefined;
      if (isFull && this.#mayWaitForRoom(call))
        call.timer = ports.timers.set(FULL_RETRY_MS, () => this.#enqueue(call));
      else if (failure !== undefined) call.done?.(failure);
      else this.#onAnswers(call, shards, revisions);
      if (failure?.code === 'unavailable' || failure?.code === 'deadline') this.#failOverdue(failure);
      this.#startWaiting();
    });
    call.commands.start();
  }

  /** Only the halves of split shards are asked next. Among many shards, one might split during every repeat of the whole call. */
  #onAnswers(call: Call, shards: readonly ShardId[], revisions: ReadonlyMap<number, number>): void {
    const halves: ShardId[] = [];
    for (const id of shards) {
      const revision = revisions.get(id.shard);
      if (revision === undefined) halves.push(...halvesOfFilter(this.#core, call.request.filter, id));
      else call.positions.push({ ...id, revision });
    }
    call.halves = halves;
    if (halves.length > 0) this.#waiting.push(call);
    else call.done?.(call.positions);
  }

  #mayWaitForRoom(call: Call): boolean {
    const nowMs = this.#core.ports.clock.monoMs();
    call.fullSinceMs ??= nowMs;
    return (
      hasWatchPolicy(this.#core) && nowMs < call.fullSinceMs + Math.min(FULL_WAIT_MS, call.request.timeoutMs)
    );
  }

  /**
   * Fails the waiting calls whose time is up. During an outage, the waiting calls must not time out one window after
   * another.
   */
  #failOverdue(reason: ClientFailure): void {
    const nowMs = this.#core.ports.clock.monoMs();
    const overdue: Call[] = [];
    for (const call of this.#waiting.takeAll()) {
      if (nowMs >= call.addedAtMs + call.request.timeoutMs) overdue.push(call);
      else this.#waiting.push(call);
    }
    for (const call of overdue) call.done?.(reason);
  }
}
