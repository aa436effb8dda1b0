import { resultOf, type Task, utf8Encode } from '@flotilla/base';
import { type StreamEvent, WatchStream, type WatchStreamOptions } from '@flotilla/client/core';
import { FilterKind } from '@flotilla/wire';
import { CheckFailure } from '../../checkers/failure.ts';
import { SAME_POLICY } from '../admin-requests.ts';
import type { Caller } from './caller.ts';

/** More than the workload's prefixes, so only the feeds of keys are evicted. */
const FEEDS = 8;
const HISTORY_BYTES = 8_192;
/** Outside the workload's prefixes. In the hash layout, it shares the shard of the watched key. */
const TAG = 'limits/{w}';

/** A watch whose consumer is a task. */
export class TaskWatch {
  readonly stream: WatchStream;
  #wake = (): void => {};

  constructor(caller: Caller, options: WatchStreamOptions) {
    this.stream = new WatchStream(caller.core, { timeoutMs: caller.timeoutMs(), ...options }, () =>
      this.#wake(),
    );
  }

  /** Returns the starting cursor, or undefined if the watch has failed. */
  *start(): Task<string | undefined> {
    const { stream } = this;
    stream.start();
    while (stream.startCursor === undefined && stream.failure === undefined) yield* this.#change();
    return stream.startCursor;
  }

  /** Returns undefined once the watch has ended. */
  *next(): Task<StreamEvent | undefined> {
    for (;;) {
      const event = this.stream.take();
      if (event !== undefined || this.stream.failure !== undefined) return event;
      yield* this.#change();
    }
  }

  end(): void {
    this.stream.giveUp('aborted', 'the consumer has stopped');
  }

  #change(): Task {
    return resultOf((done) => {
      this.#wake = () => {
        this.#wake = () => {};
        done();
      };
    });
  }
}

/** Gives a run a small watch policy, so that histories are trimmed and unused feeds evicted, and checks both at its end. */
export class WatchLimits {
  #isSet = false;

  *step(caller: Caller): Task {
    if (!this.#isSet) yield* this.#set(caller);
    const watch = keyWatch(caller, caller.uniqueId());
    yield* watch.start();
    watch.end();
  }

  *finish(caller: Caller): Task {
    while (!this.#isSet) yield* this.#set(caller);
    yield* checkRetention(caller);
    yield* checkEviction(caller);
  }

  *#set({ core }: Caller): Task {
    const params = {
      ...SAME_POLICY,
      requestId: core.requestId(),
      watchFeeds: FEEDS,
      watchRetentionBytes: HISTORY_BYTES,
    };
    const isSet = yield* resultOf<boolean>((done) =>
      core.admin('policy', params, core.deadlineMs(1_000), ({ failure }) => done(failure === undefined)),
    );
    this.#isSet ||= isSet;
  }
}

function keyWatch(caller: Caller, name: string, cursor?: string): TaskWatch {
  return new TaskWatch(caller, { filter: { kind: FilterKind.key, key: utf8Encode(TAG + name) }, cursor });
}

/** Opens a watch, with retries. It never returns if no feed gives way. */
function* opened(caller: Caller, name: string): Task<TaskWatch> {
  for (;;) {
    const watch = keyWatch(caller, name);
    if ((yield* watch.start()) !== undefined) return watch;
    yield* caller.sleep(100);
  }
}

/** Writes until an old cursor has expired. It never returns if the history exceeds the policy. */
function* checkRetention(caller: Caller): Task {
  const first = yield* opened(caller, 'bulk');
  for (let isExpired = false; !isExpired;) {
    yield* caller.write(`${TAG}bulk`, { kind: 'put', value: 'x'.repeat(HISTORY_BYTES / 2) });
    const resumed = keyWatch(caller, 'bulk', first.stream.startCursor);
    yield* resumed.start();
    isExpired = resumed.stream.failure?.code === 'cursor-expired';
    resumed.end();
    yield* caller.sleep(50);
  }
  first.end();
}

/** Checks that a watch keeps its feed, even if it is not read, while more watches than the limit start and end. */
function* checkEviction(caller: Caller): Task {
  const live = yield* opened(caller, 'live');
  for (let count = 0; count < FEEDS; count++) (yield* opened(caller, `ended ${count}`)).end();
  const value = caller.uniqueId();
  while ((yield* caller.write(`${TAG}live`, { kind: 'put', value })).kind !== 'ok');
  if ((yield* live.next()) === undefined)
    throw new CheckFailure('watch', `a live watch gave way to others: ${live.stream.failure?.message}`);
  live.end();
}
