import type { StoreContext } from '../node/context.ts';

/** Timers are short, so that a task that is no longer wanted ends soon. */
const SLEEP_MS_MAX = 250;

/** Starts an operation, which calls `done` once. */
export type Start<T> = (done: (value: T) => void) => void;

/** A sequence of asynchronous operations. Unlike an async function, it continues within the callback, so it is deterministic. */
export type Task<T = void> = Generator<Start<unknown>, T, unknown>;

export type TaskResult<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly problem: string };

/** Ends a task. The message is shown to the operator. */
export class TaskFailure extends Error {}

/** Calls `done` once, unless the store stops first. The task is abandoned at its next operation if `isWanted` returns false. */
export function runTask<T>(
  { isStopped }: Pick<StoreContext, 'isStopped'>,
  task: Task<T>,
  done: (result: TaskResult<T>) => void,
  isWanted: () => boolean = () => true,
): void {
  const resume = (value: unknown): void => {
    if (isStopped()) return;
    let step: IteratorResult<Start<unknown>, T>;
    try {
      if (!isWanted()) throw new TaskFailure('it was interrupted, and starts again');
      step = task.next(value);
    } catch (cause) {
      if (!(cause instanceof TaskFailure)) throw cause;
      done({ ok: false, problem: cause.message });
      return;
    }
    if (step.done === true) done({ ok: true, value: step.value });
    else step.value(resume);
  };
  resume(undefined);
}

export function* resultOf<T>(start: Start<T>): Task<T> {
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

export function* sleep({ timers }: Pick<StoreContext, 'timers'>, delayMs: number): Task {
  for (let leftMs = delayMs; leftMs > 0; leftMs -= SLEEP_MS_MAX)
    yield* resultOf<void>((done) => void timers.set(Math.min(leftMs, SLEEP_MS_MAX), done));
}
