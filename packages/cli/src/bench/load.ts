import { type Dice, dice } from './dice.ts';
import { Latencies } from './latencies.ts';
import type { BenchTarget, Operations } from './operations.ts';

/**
 * Two ways of loading a system. In a closed loop each caller sends its next operation as soon as the last one is
 * answered: that finds what a system can do, and hides how bad a pause is, since nobody sends during one. In an open
 * loop operations are due at a fixed rate whatever the answers do, and the latency of each counts from the moment at
 * which it was due: one that had to wait for a free caller waited as a user would have.
 */
export interface LoadPlan {
  /** Operations in flight at most. */
  readonly callers: number;
  /** Operations a second; undefined for a closed loop. */
  readonly rate: number | undefined;
  readonly seconds: number;
  /** Before the time that counts: code is compiled, connections and files grow to their size. */
  readonly warmupSeconds: number;
}

export interface Second {
  readonly number: number;
  readonly operations: number;
  readonly errors: number;
  readonly latencies: Latencies;
}

export interface LoadHooks {
  /** Ends the load before its time. Operations in flight are waited for, as at any end. */
  readonly signal?: AbortSignal;
  readonly onSecond?: (second: Second) => void;
  readonly onError?: (error: unknown) => void;
}

export interface LoadResult {
  /** 0 if it was ended in its warm-up: then the other numbers are no measurement. */
  readonly seconds: number;
  readonly operations: number;
  readonly errors: number;
  /** Of an open loop: due in the time that counts, and still without a free caller at its end. */
  readonly unsent: number;
  /** In an open loop also of failed operations, and of unsent ones up to the end. */
  readonly latencies: Latencies;
}

const TICK_MS = 1;
/** A target that refuses at once must not be asked in a tight loop. */
const ERROR_PAUSE_MS = 10;
/** Unsent operations may be tens of millions: neighbours share one latency. */
const UNSENT_STEPS_MAX = 10_000;

export function runLoad(
  plan: LoadPlan,
  operations: Operations,
  targets: readonly BenchTarget[],
  hooks: LoadHooks = {},
): Promise<LoadResult> {
  return new Load(plan, operations, targets, hooks).run();
}

class Load {
  readonly #plan: LoadPlan;
  readonly #operations: Operations;
  readonly #targets: readonly BenchTarget[];
  readonly #hooks: LoadHooks;
  readonly #latencies = new Latencies();
  readonly #ofSecond = new Latencies();
  #count = 0;
  #countOfSecond = 0;
  #errors = 0;
  #errorsOfSecond = 0;
  #inFlight = 0;
  #wake: (() => void) | undefined;
  #ticker: NodeJS.Timeout | undefined;
  #ended = false;
  #counting = false;
  #begin = performance.now();

  constructor(plan: LoadPlan, operations: Operations, targets: readonly BenchTarget[], hooks: LoadHooks) {
    this.#plan = plan;
    this.#operations = operations;
    this.#targets = targets;
    this.#hooks = hooks;
  }

  async run(): Promise<LoadResult> {
    const { callers, rate, seconds, warmupSeconds } = this.#plan;
    const end = setTimeout(() => this.#end(), (warmupSeconds + seconds) * 1000);
    const warm = setTimeout(() => this.#beginToCount(), warmupSeconds * 1000);
    if (warmupSeconds === 0) this.#beginToCount();
    const abort = (): void => {
      // The last answers of a warm-up must not begin a measurement.
      clearTimeout(warm);
      this.#end();
    };
    this.#hooks.signal?.addEventListener('abort', abort);
    let unsent = 0;
    if (rate === undefined) await Promise.all(Array.from({ length: callers }, (_, at) => this.#call(at)));
    else unsent = await this.#keepRate(rate);
    for (const timer of [end, warm]) clearTimeout(timer);
    clearInterval(this.#ticker);
    this.#hooks.signal?.removeEventListener('abort', abort);
    return {
      seconds: this.#counting ? (performance.now() - this.#begin) / 1000 : 0,
      operations: this.#count,
      errors: this.#errors,
      unsent,
      latencies: this.#latencies,
    };
  }

  #end(): void {
    this.#ended = true;
    this.#wake?.();
  }

  /** What happened so far was the warm-up. Errors count from the first operation on. */
  #beginToCount(): void {
    if (this.#counting) return;
    this.#counting = true;
    this.#begin = performance.now();
    this.#count = 0;
    this.#countOfSecond = 0;
    this.#errorsOfSecond = 0;
    this.#latencies.reset();
    this.#ofSecond.reset();
    let second = 0;
    this.#ticker = setInterval(() => this.#tell(++second), 1000);
  }

  #tell(number: number): void {
    this.#hooks.onSecond?.({
      number,
      operations: this.#countOfSecond,
      errors: this.#errorsOfSecond,
      latencies: this.#ofSecond,
    });
    this.#countOfSecond = 0;
    this.#errorsOfSecond = 0;
    this.#ofSecond.reset();
  }

  async #call(caller: number): Promise<void> {
    const roll = dice(caller + 1);
    const target = this.#targets[caller % this.#targets.length] as BenchTarget;
    // No promise of its own for an operation, and one look at the clock: the load shares its cores with what it measures.
    for (let dueAt = performance.now(); !this.#ended; ) {
      try {
        await this.#operations.run(target, roll);
        dueAt = this.#answered(dueAt);
      } catch (error) {
        await this.#failed(error);
        dueAt = performance.now();
      }
    }
  }

  /** Returns how many operations were left unsent. */
  async #keepRate(rate: number): Promise<number> {
    const roll = dice(1);
    const begin = performance.now();
    const { callers } = this.#plan;
    const dueBy = (time: number): number => Math.ceil(((time - begin) * rate) / 1000);
    const dueAt = (number: number): number => begin + (number * 1000) / rate;
    let sent = 0;
    let due = 0;
    // One more round follows the end: what came due in the last tick is sent if a caller is free.
    for (;;) {
      due = dueBy(performance.now());
      for (; sent < due && this.#inFlight < callers; sent++) {
        void this.#one(this.#targets[sent % this.#targets.length] as BenchTarget, roll, dueAt(sent));
      }
      if (this.#ended) break;
      if (this.#inFlight < callers) await new Promise((resolve) => setTimeout(resolve, TICK_MS));
      else await this.#woken();
    }
    // Without those that never got a caller, a stall at the end would hardly show in the percentiles.
    const first = Math.max(sent, dueBy(this.#begin));
    const step = Math.ceil((due - first) / UNSENT_STEPS_MAX);
    const now = performance.now();
    for (let at = first; at < due; at += step) this.#latencies.add(now - dueAt(at), Math.min(step, due - at));
    while (this.#inFlight > 0) await this.#woken();
    return due - first;
  }

  /** Resolves when a caller becomes free or the time ends. */
  #woken(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  async #one(target: BenchTarget, roll: Dice, dueAt: number): Promise<void> {
    this.#inFlight += 1;
    try {
      await this.#operations.run(target, roll);
      this.#answered(dueAt);
    } catch (error) {
      this.#waited(performance.now() - dueAt);
      await this.#failed(error);
    }
    this.#inFlight -= 1;
    this.#wake?.();
  }

  #waited(ms: number): void {
    this.#latencies.add(ms);
    this.#ofSecond.add(ms);
  }

  /** Returns the time. */
  #answered(dueAt: number): number {
    const now = performance.now();
    this.#waited(now - dueAt);
    this.#count += 1;
    this.#countOfSecond += 1;
    return now;
  }

  #failed(error: unknown): Promise<void> {
    this.#errors += 1;
    this.#errorsOfSecond += 1;
    this.#hooks.onError?.(error);
    return new Promise((resolve) => setTimeout(resolve, ERROR_PAUSE_MS));
  }
}
