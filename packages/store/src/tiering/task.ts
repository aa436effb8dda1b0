import { resultOf, runTask, type Task } from '@flotilla/base';
import type { StoreContext } from '../node/context.ts';

/** Timers are short, so that a task that is no longer wanted ends soon. */
const SLEEP_MS_MAX = 250;

export type TaskResult<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly problem: string };

/** Ends a task. The message is shown to the operator. */
export class TaskFailure extends Error {}

/**
 * Runs a task that can end with a {@link TaskFailure}. Calls `done` once, unless the store stops first. The task is
 * abandoned at its next operation if `isWanted` returns false.
 */
export function runTierTask<T>(
  { isStopped }: Pick<StoreContext, 'isStopped'>,
  task: Task<T>,
  done: (result: TaskResult<T>) => void,
  isWanted: () => boolean = () => true,
): void {
  const schedule = (step: () => void): void => {
    if (isStopped()) return;
    if (isWanted()) step();
    else done({ ok: false, problem: 'it was interrupted, and starts again' });
  };
  runTask(catchFailure(task), { schedule, done });
}

function* catchFailure<T>(task: Task<T>): Task<TaskResult<T>> {
  try {
    return { ok: true, value: yield* task };
  } catch (cause) {
    if (!(cause instanceof TaskFailure)) throw cause;
    return { ok: false, problem: cause.message };
  }
}

export function* sleep({ timers }: Pick<StoreContext, 'timers'>, delayMs: number): Task {
  for (let leftMs = delayMs; leftMs > 0; leftMs -= SLEEP_MS_MAX)
    yield* resultOf<void>((done) => void timers.set(Math.min(leftMs, SLEEP_MS_MAX), done));
}
