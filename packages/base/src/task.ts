/** Starts an operation, which calls `done` once. */
export type Start<T> = (done: (value: T) => void) => void;

/** A sequence of asynchronous operations. Unlike an async function, it continues within the callback, so it is deterministic. */
export type Task<T = void> = Generator<Start<unknown>, T, unknown>;

interface TaskOptions<T> {
  readonly schedule?: (step: () => void) => void;
  readonly done?: (value: T) => void;
}

/**
 * Runs a task, and calls `done` with its result. Each step goes through `schedule`, which may delay it, or drop it to
 * abandon the task. An abandoned task does not run its `finally` blocks.
 */
export function runTask<T>(task: Task<T>, { schedule = (step) => step(), done }: TaskOptions<T>): void {
  const resume = (value: unknown): void =>
    schedule(() => {
      const next = task.next(value);
      if (next.done === true) done?.(next.value);
      else next.value(resume);
    });
  resume(undefined);
}

/** Suspends the task until the operation has ended, and returns its result. */
export function* resultOf<T = void>(start: Start<T>): Task<T> {
  return (yield start) as T;
}

/** Runs the operations concurrently, and returns their results in order. */
export function* resultsOf<T>(starts: readonly Start<T>[]): Task<T[]> {
  const results: T[] = [];
  let open = starts.length;
  if (open === 0) return results;
  return yield* resultOf<T[]>((done) => {
    for (const [at, start] of starts.entries()) {
      start((value) => {
        results[at] = value;
        if (--open === 0) done(results);
      });
    }
  });
}
