import type { Prng } from '@flotilla/base';
import { ReadLevel } from '@flotilla/wire';
import type { Call, Outcome } from '../checkers/history.ts';
import { SimRead, SimWrite } from '../workload/calls.ts';
import type { Recorder } from '../workload/recorder.ts';
import type { SimClient } from '../world/sim-client.ts';
import { padded } from './padding.ts';

export const ARCHIVE_PREFIX = 'old/';
export const ARCHIVE_KEYS: readonly string[] = Array.from(
  { length: 40 },
  (_, at) => ARCHIVE_PREFIX + String(at).padStart(2, '0'),
);

const CALLERS = 2;
const THINK_MS = 40;
const TIMEOUTS_MS = [600, 2_500] as const;

/** Reads large values and seldom changes them, so that they stay cold through moves, splits and backups. */
export class ArchiveWorker {
  readonly #client: SimClient;
  readonly #random: Prng;
  readonly #recorder: Recorder;
  /** The last value read, for conditional writes. */
  readonly #seen = new Map<string, string>();
  #number = 0;
  #open = 0;
  #isStopped = false;

  constructor(client: SimClient, random: Prng, recorder: Recorder) {
    this.#client = client;
    this.#random = random;
    this.#recorder = recorder;
  }

  get isBusy(): boolean {
    return this.#open > 0;
  }

  start(): void {
    for (const [at, key] of ARCHIVE_KEYS.entries())
      this.#call(key, { kind: 'put', value: this.#value() }, at < CALLERS);
  }

  stop(): void {
    this.#isStopped = true;
  }

  #next(): void {
    if (this.#isStopped) return;
    const key = ARCHIVE_KEYS[this.#random.below(ARCHIVE_KEYS.length)] as string;
    this.#call(key, this.#chooseCall(key), true);
  }

  #chooseCall(key: string): Call {
    const dice = this.#random.below(100);
    const seen = this.#seen.get(key);
    if (dice < 12) return { kind: 'put', value: this.#value() };
    if (dice < 20) return { kind: 'append', value: this.#id() };
    if (dice < 22) return { kind: 'delete' };
    if (dice >= 32 || seen === undefined) return { kind: 'get' };
    // A wrong value of the same length recalls the record, and leaves its version unchanged.
    const value = dice < 27 ? seen : '?'.repeat(seen.length);
    return { kind: 'put', value: this.#value(), condition: { kind: 'value', value } };
  }

  #call(key: string, call: Call, continues: boolean): void {
    const random = this.#random;
    const { id, core, timers } = this.#client;
    const deadlineMs = core.deadlineMs(TIMEOUTS_MS[random.below(TIMEOUTS_MS.length)] as number);
    const open = this.#recorder.invoke(id, key, call);
    this.#open++;
    const done = (outcome: Outcome): void => {
      this.#open--;
      this.#recorder.respond(open, outcome);
      if (outcome.kind === 'found') this.#seen.set(key, outcome.value);
      if (continues) timers.set(2 * THINK_MS * random.unit(), () => this.#next());
    };
    if (call.kind !== 'get') {
      core.submit(new SimWrite(key, call, deadlineMs, done));
      return;
    }
    const read = new SimRead(key, deadlineMs, done);
    if (random.chance(0.3)) read.level = ReadLevel.follower;
    core.submit(read);
  }

  #id(): string {
    return `${this.#client.id}:${++this.#number};`;
  }

  #value(): string {
    return padded(this.#id(), this.#random);
  }
}
