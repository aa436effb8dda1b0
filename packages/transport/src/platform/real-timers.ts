/**
 * Timers that the fake timers of a test runner do not affect. A connection lives in real time and outlasts a test. A callback
 * given to fake timers is lost when they are removed, and whatever waits for it then waits for ever.
 *
 * Jest replaces globals and `process.nextTick`. Vitest and `node:test` also replace the members of `node:timers`, so those are
 * read once, when this module loads.
 */

export interface RealTimers {
  /** Returns a handle for `clearTimeout`. */
  setTimeout(callback: () => void, delayMs: number): unknown;
  clearTimeout(handle: unknown): void;
  setImmediate(callback: () => void): void;
  nextTick(callback: () => void): void;
}

/** The fakes of Jest and Vitest have a `clock`, and those of `node:test` are bound methods. */
function isFake(timer: (...args: never[]) => unknown): boolean {
  return 'clock' in timer || timer.name.startsWith('bound ');
}

/** Slower timers for a module that loads under fake timers. No runner replaces the methods of the scheduler's class. */
function schedulerTimers(): Omit<RealTimers, 'nextTick'> {
  const { scheduler } = process.getBuiltinModule('node:timers/promises');
  const methods: typeof scheduler = Object.getPrototypeOf(scheduler);
  return {
    setTimeout(callback, delayMs) {
      const cleared = new AbortController();
      const { signal } = cleared;
      methods.wait.call(scheduler, delayMs, { signal }).then(
        () => signal.aborted || callback(),
        () => {},
      );
      return cleared;
    },
    clearTimeout: (cleared: AbortController) => cleared.abort(),
    setImmediate: (callback) => void methods.yield.call(scheduler).then(callback),
  };
}

const { setTimeout, clearTimeout, setImmediate } = process.getBuiltinModule('node:timers');

export const realTimers: RealTimers = {
  ...([setTimeout, setImmediate].some(isFake)
    ? schedulerTimers()
    : { setTimeout, clearTimeout, setImmediate }),
  nextTick: isFake(process.nextTick) ? (callback) => void Promise.resolve().then(callback) : process.nextTick,
};

/** Unlike the global of the same name, no runner replaces it. */
export const performance: { now(): number } = process.getBuiltinModule('node:perf_hooks').performance;
