import { type Db, PermissionDeniedError } from '@flotilla/client';
import { type Reply, ReplyError } from '../resp/reply.ts';
import { commit } from './commit.ts';
import { failureReply } from './failures.ts';
import { Access, type Operation } from './working-set.ts';

interface Task {
  readonly operation: Operation;
  readonly done: (reply: Reply) => void;
}

/** Whether one operation may have caused a failure that the others would not have on their own. */
function isIndividual(error: unknown): boolean {
  if (error instanceof PermissionDeniedError) return error.outcome === 'not-applied';
  return error instanceof ReplyError;
}

/**
 * Runs the operations of all connections that use one credential. Operations on a single key run in the order
 * of submission, and all that wait for that key share one read and one write. Others are not ordered.
 */
export class Executor {
  readonly db: Db;
  readonly #timeoutMs: number;
  /** Has an entry for each key with a commit in progress. */
  readonly #waiting = new Map<string, Task[]>();

  constructor(db: Db, timeoutMs: number) {
    this.db = db;
    this.#timeoutMs = timeoutMs;
  }

  submit(operation: Operation, done: (reply: Reply) => void): void {
    const task = { operation, done };
    if (operation.keys.length !== 1) {
      void this.#run(operation.keys, [task]);
      return;
    }
    const key = operation.keys[0] as string;
    const queue = this.#waiting.get(key);
    if (queue === undefined) void this.#drain(key, [task]);
    else queue.push(task);
  }

  async #drain(key: string, queue: Task[]): Promise<void> {
    this.#waiting.set(key, queue);
    // Lets the rest of the caller's pipeline join the first commit.
    await Promise.resolve();
    while (queue.length > 0) await this.#run([key], queue.splice(0));
    this.#waiting.delete(key);
  }

  async #run(keys: readonly string[], tasks: readonly Task[]): Promise<void> {
    const operations = tasks.map(({ operation }) => operation);
    let replies: Reply[];
    try {
      replies = await commit(this.db, keys, operations, this.#timeoutMs);
    } catch (error) {
      if (tasks.length > 1 && isIndividual(error)) {
        for (const task of tasks) await this.#run(keys, [task]);
        return;
      }
      replies = operations.map(({ access }) => failureReply(error, (access & Access.write) !== 0));
    }
    for (const [at, { done }] of tasks.entries()) done(replies[at] as Reply);
  }
}
