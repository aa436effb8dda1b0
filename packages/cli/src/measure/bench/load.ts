import { Latencies } from './latencies.ts';
import type { BenchTarget, Operations } from './operations.ts';
import { type RandomInt, seededRandom } from './random.ts';

/**
 * In a closed loop, each caller sends its next operation when the previous one completes. This measures peak
 * throughput but understates stalls (coordinated omission). In an open loop, operations are scheduled at a
 * fixed rate, and latency is measured from the scheduled time, including any wait for a free caller.
 */
export interface LoadPlan {
  /** Maximum operations in flight. */
  readonly callers: number;
  /** Operations per second; undefined for a closed loop. */
  readonly rate: number | undefined;
  readonly seconds: number;
  /** Unmeasured time for JIT compilation and for buffers and files to grow. */
  readonly warmupSeconds: number;
}

export interface Second {
  readonly number: number;
  readonly operations: number;
  readonly errors: number;
  readonly latencies: Latencies;
}

export interface LoadHooks {
  /** Stops the run early. Operations in flight still complete. */
  readonly signal?: AbortSignal;
  readonly onSecond?: (second: Second) => void;
  readonly onError?: (error: unknown) => void;
}

export interface LoadResult {
  /** 0 if the run stopped during warm-up, in which case the other fields are meaningless. */
  readonly seconds: number;
  readonly operations: number;
  readonly errors: number;
  /** Open loop only: operations scheduled during the measurement that never got a caller. */
  readonly unsent: number;
  /** In an open loop, includes failed operations and the wait of unsent ones. */
  readonly latencies: Latencies;
}

const TICK_MS = 1;
/** Avoids a busy loop against a target that fails immediately. */
const ERROR_PAUSE_MS = 10;
/** Unsent operations can number tens of millions, so their latencies are recorded in groups. */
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
  readonly #latenciesOfSecond = new Latencies();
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
    const warm = setTimeout(() => this.#startMeasuring(), warmupSeconds * 1000);
    if (warmupSeconds === 0) this.#startMeasuring();
    const abort = (): void => {
      // The measurement must not start while an aborted warm-up drains.
      clearTimeout(warm);
      this.#end();
    };
    this.#hooks.signal?.addEventListener('abort', abort);
    let unsent = 0;
    if (rate === undefined)
      await Promise.all(Array.from({ length: callers }, (_, at) => this.#runClosedLoop(at)));
    else unsent = await this.#runOpenLoop(rate);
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

  /** Discards the warm-up stats, except for the total error count. */
  #startMeasuring(): void {
    if (this.#counting) return;
    this.#counting = true;
    this.#begin = performance.now();
    this.#count = 0;
    this.#countOfSecond = 0;
    this.#errorsOfSecond = 0;
    this.#latencies.reset();
    this.#latenciesOfSecond.reset();
    let second = 0;
    this.#ticker = setInterval(() => this.#reportSecond(++second), 1000);
  }

  #reportSecond(number: number): void {
    this.#hooks.onSecond?.({
      number,
      operations: this.#countOfSecond,
      errors: this.#errorsOfSecond,
      latencies: this.#latenciesOfSecond,
    });
    this.#countOfSecond = 0;
    this.#errorsOfSecond = 0;
    this.#latenciesOfSecond.reset();
  }

  async #runClosedLoop(caller: number): Promise<void> {
    const random = seededRandom(caller + 1);
    const target = this.#targets[caller % this.#targets.length] as BenchTarget;
    // No extra promise and one clock read per operation: the generator may share cores with the cluster.
    for (let dueAt = performance.now(); !this.#ended;) {
      try {
        await this.#operations.run(target, random);
        dueAt = this.#recordSuccess(dueAt);
      } catch (error) {
        await this.#failed(error);
        dueAt = performance.now();
      }
    }
  }

  /** Returns how many operations were left unsent. */
  async #runOpenLoop(rate: number): Promise<number> {
    const random = seededRandom(1);
    const begin = performance.now();
    const { callers } = this.#plan;
    const dueBy = (time: number): number => Math.ceil(((time - begin) * rate) / 1000);
    const dueAt = (number: number): number => begin + (number * 1000) / rate;
    let sent = 0;
    let due = 0;
    // Runs once more after the end, to send the operations of the last tick.
    for (;;) {
      due = dueBy(performance.now());
      for (; sent < due && this.#inFlight < callers; sent++) {
        void this.#runOne(this.#targets[sent % this.#targets.length] as BenchTarget, random, dueAt(sent));
      }
      if (this.#ended) break;
      if (this.#inFlight < callers) await new Promise((resolve) => setTimeout(resolve, TICK_MS));
      else await this.#woken();
    }
    // Record unsent operations too, or a stall at the end would barely affect the percentiles.
    const first = Math.max(sent, dueBy(this.#begin));
    const step = Math.ceil((due - first) / UNSENT_STEPS_MAX);
    const now = performance.now();
    for (let at = first; at < due; at += step) this.#latencies.add(now - dueAt(at), Math.min(step, due - at));
    while (this.#inFlight > 0) await this.#woken();
    return due - first;
  }

  /** Resolves when a caller becomes free or the run ends. */
  #woken(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  async #runOne(target: BenchTarget, random: RandomInt, dueAt: number): Promise<void> {
    this.#inFlight += 1;
    try {
      await this.#operations.run(target, random);
      this.#recordSuccess(dueAt);
    } catch (error) {
      this.#recordLatency(performance.now() - dueAt);
      await this.#failed(error);
    }
    this.#inFlight -= 1;
    this.#wake?.();
  }

  #recordLatency(ms: number): void {
    this.#latencies.add(ms);
    this.#latenciesOfSecond.add(ms);
  }

  /** Records a success and returns the current time. */
  #recordSuccess(dueAt: number): number {
    const now = performance.now();
    this.#recordLatency(now - dueAt);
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
