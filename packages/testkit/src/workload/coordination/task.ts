/**
 * A sequence of calls, written like an async function. The simulator runs synchronously and never reaches the
 * microtask queue, so it cannot use promises.
 */
export type Task<T = void> = Generator<(resume: () => void) => void, T, void>;

/** Suspends the task until `start` calls its argument, and returns the value that it passes. */
export function* wait<T = void>(start: (done: (value: T) => void) => void): Task<T> {
  let result: T | undefined;
  yield (resume) =>
    start((value) => {
      result = value;
      resume();
    });
  return result as T;
}

/** Runs a task. Each step goes through `schedule`, so a process that is paused or dead takes none. */
export function runTask(task: Task, schedule: (step: () => void) => void): void {
  const step = (): void => {
    const next = task.next();
    if (next.done !== true) next.value(() => schedule(step));
  };
  schedule(step);
}
