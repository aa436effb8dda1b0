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
  readonly latencies: Latencies;
}

export interface LoadHooks {
  readonly onSecond?: (second: Second) => void;
  readonly onError?: (error: unknown) => void;
  readonly stopped?: () => boolean;
}

export interface LoadResult {
  readonly seconds: number;
  readonly operations: number;
  readonly errors: number;
  readonly latencies: Latencies;
}

const TICK_MS = 1;
const SECOND_MS_MIN = 500;
/** A target that refuses at once must not be asked in a tight loop. */
const ERROR_PAUSE_MS = 10;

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
    const end = setTimeout(
      () => {
        this.#ended = true;
      },
      (warmupSeconds + seconds) * 1000,
    );
    const warm = setTimeout(() => this.#beginToCount(), warmupSeconds * 1000);
    let second = 0;
    const ticker = setInterval(() => {
      // The first look may come right after the warm-up.
      if (this.#counting && performance.now() - this.#begin > SECOND_MS_MIN) this.#tell(++second);
      if (this.#hooks.stopped?.() === true) this.#ended = true;
    }, 1000);
    if (warmupSeconds === 0) this.#beginToCount();
    if (rate === undefined) await Promise.all(Array.from({ length: callers }, (_, at) => this.#call(at)));
    else await this.#keepRate(rate);
    for (const timer of [end, warm]) clearTimeout(timer);
    clearInterval(ticker);
    return {
      seconds: (performance.now() - this.#begin) / 1000,
      operations: this.#count,
      errors: this.#errors,
      latencies: this.#latencies,
    };
  }

  /** What happened so far was the warm-up. Errors count from the first operation on. */
  #beginToCount(): void {
    if (this.#counting) return;
    this.#counting = true;
    this.#begin = performance.now();
    this.#count = 0;
    this.#countOfSecond = 0;
    this.#latencies.reset();
    this.#ofSecond.reset();
  }

  #tell(number: number): void {
    this.#hooks.onSecond?.({ number, operations: this.#countOfSecond, latencies: this.#ofSecond });
    this.#countOfSecond = 0;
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

  async #keepRate(rate: number): Promise<void> {
    const roll = dice(1);
    const begin = performance.now();
    const { callers } = this.#plan;
    const inFlight = new Set<Promise<void>>();
    for (let sent = 0; !this.#ended; ) {
      const due = ((performance.now() - begin) * rate) / 1000;
      for (; sent < due && inFlight.size < callers; sent++) {
        const target = this.#targets[sent % this.#targets.length] as BenchTarget;
        const one = this.#one(target, roll, begin + (sent * 1000) / rate).then(() => {
          inFlight.delete(one);
        });
        inFlight.add(one);
      }
      if (inFlight.size < callers) await new Promise((resolve) => setTimeout(resolve, TICK_MS));
      else await Promise.race(inFlight);
    }
    await Promise.all(inFlight);
  }

  async #one(target: BenchTarget, roll: Dice, dueAt: number): Promise<void> {
    try {
      await this.#operations.run(target, roll);
      this.#answered(dueAt);
    } catch (error) {
      await this.#failed(error);
    }
  }

  /** Returns the time. */
  #answered(dueAt: number): number {
    const now = performance.now();
    this.#latencies.add(now - dueAt);
    this.#ofSecond.add(now - dueAt);
    this.#count += 1;
    this.#countOfSecond += 1;
    return now;
  }

  #failed(error: unknown): Promise<void> {
    this.#errors += 1;
    this.#hooks.onError?.(error);
    return new Promise((resolve) => setTimeout(resolve, ERROR_PAUSE_MS));
  }
}
