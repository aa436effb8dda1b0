import { type Prng, resultOf, runTask, type Task } from '@flotilla/base';
import { CheckFailure } from '../checkers/failure.ts';
import type { Outcome } from '../checkers/history.ts';
import { pick } from '../pick.ts';
import { EventKind, type EventLog } from '../world/event-log.ts';
import type { SimClient } from '../world/sim-client.ts';
import { getManyAtomically, scanAtomically } from './atomic-reads.ts';
import { failureOutcome, SimWrite } from './calls.ts';
import { SEQUENCE_PREFIX } from './keys.ts';

const KEYS = 6;
const WRITES_PER_ROUND = 4;
const READS_PER_ROUND = 2;
const PAUSE_MS_MAX = 200;
const TIMEOUTS_MS = [600, 2_500] as const;

type State = ReadonlyMap<string, string>;

/** Keys that one caller writes, one write at a time. */
interface Sequence {
  readonly prefix: string;
  readonly keys: readonly string[];
  /** The state before the first write, and after each one that has started. */
  readonly states: State[];
  /** The writes that have succeeded. */
  acknowledged: number;
}

/**
 * Checks `getMany` and short scans as atomic reads. One client puts and deletes a few keys sequentially, so all their states
 * are known. A read of another client must return a state that can have been current during the call.
 */
export class SequenceWorker {
  readonly name = 'sequence';
  readonly #writer: SimClient;
  readonly #reader: SimClient;
  readonly #random: Prng;
  readonly #events: EventLog;
  #running = 0;
  #isStopped = false;

  constructor(writer: SimClient, reader: SimClient, random: Prng, events: EventLog) {
    this.#writer = writer;
    this.#reader = reader;
    this.#random = random;
    this.#events = events;
    this.#spawn(this.#write());
  }

  get isBusy(): boolean {
    return this.#running > 0;
  }

  stop(): void {
    this.#isStopped = true;
  }

  #spawn(task: Task): void {
    this.#running++;
    runTask(task, { done: () => this.#running-- });
  }

  *#write(): Task {
    const random = this.#random;
    for (let number = 0; !this.#isStopped; number++) {
      const prefix = `${SEQUENCE_PREFIX}${number}/`;
      const keys = Array.from({ length: KEYS }, (_, at) => `${prefix}${at}`);
      const sequence: Sequence = { prefix, keys, states: [new Map()], acknowledged: 0 };
      // A failed write may still be applied, so no other can follow it.
      do {
        if (sequence.acknowledged % WRITES_PER_ROUND > 0) continue;
        yield* resultOf((done) => this.#writer.timers.set(random.unit() * PAUSE_MS_MAX, done));
        for (let at = 0; at < READS_PER_ROUND; at++) this.#spawn(this.#read(sequence));
      } while (!this.#isStopped && (yield* this.#change(sequence)));
    }
  }

  *#change(sequence: Sequence): Task<boolean> {
    const { core } = this.#writer;
    const { keys, states } = sequence;
    const state = new Map(states.at(-1));
    const key = pick(this.#random, keys);
    const value = String(states.length);
    const isDeleted = this.#random.chance(0.5) && state.delete(key);
    if (!isDeleted) state.set(key, value);
    states.push(state);
    const call = isDeleted ? ({ kind: 'delete' } as const) : ({ kind: 'put', value } as const);
    const deadlineMs = core.deadlineMs(pick(this.#random, TIMEOUTS_MS));
    const { kind } = yield* resultOf<Outcome>((done) =>
      core.submit(new SimWrite(key, call, deadlineMs, done)),
    );
    if (kind === 'ok') sequence.acknowledged++;
    return kind === 'ok';
  }

  *#read({ prefix, keys, states, acknowledged }: Sequence): Task {
    const random = this.#random;
    const { core } = this.#reader;
    const timeoutMs = pick(random, TIMEOUTS_MS);
    const isScan = random.chance(0.5);
    const reverse = isScan && random.chance(0.5);
    const limit = isScan && random.chance(0.5) ? 1 + random.below(KEYS) : Number.POSITIVE_INFINITY;
    const { failure, records } = yield* isScan
      ? scanAtomically(core, prefix, { reverse, limit, timeoutMs })
      : getManyAtomically(core, keys, timeoutMs);
    if (failure !== undefined) {
      failureOutcome(failure);
      return;
    }
    const found = records.map(({ key, value }) => `${key}=${value}`).join(' ');
    const possible = states.slice(acknowledged).map((state) =>
      (reverse ? keys.toReversed() : keys)
        .flatMap((key) => (state.has(key) ? [`${key}=${state.get(key)}`] : []))
        .slice(0, limit)
        .join(' '),
    );
    const what = `${isScan ? 'a scan' : 'getMany'} of ${prefix} returned "${found}"`;
    this.#events.mix(EventKind.answer, acknowledged, found.length);
    this.#events.tell(() => `client ${this.name}: ${what}`);
    if (!possible.includes(found))
      throw new CheckFailure(
        'atomic reads',
        `${what}, which is none of the states during the call`,
        possible,
      );
  }
}
