import type { Executor } from '../execution/executor.ts';
import { type Operation, WorkingSet } from '../execution/working-set.ts';
import { limits } from '../limits.ts';
import { type Reply, sizeOf } from '../resp/reply.ts';

/** Consecutive commands of one connection that run concurrently, and their replies in request order. */
export class Batch {
  readonly replies: Reply[] = [];
  /** The size of the requests, and of the replies so far. */
  bytes = 0;
  readonly #onReply: () => void;
  /** For each key in use, whether the executor orders its operations. */
  readonly #isOrdered = new Map<string, boolean>();
  #running = 0;
  #onSettled: (() => void) | undefined;

  constructor(onReply: () => void) {
    this.#onReply = onReply;
  }

  get isFull(): boolean {
    return (
      Math.max(this.replies.length, this.#isOrdered.size) >= limits.batchKeys ||
      this.bytes >= limits.readAheadBytes
    );
  }

  get isRunning(): boolean {
    return this.#running > 0;
  }

  /** Whether the operation would take effect after all in this batch that share a key with it. */
  admits({ keys }: Operation): boolean {
    if (keys.length === 1) return this.#isOrdered.get(keys[0] as string) !== false;
    return !keys.some((key) => this.#isOrdered.has(key));
  }

  add(reply: Reply): void {
    this.#set(this.replies.length, reply);
  }

  start(operation: Operation, executor: Executor): void {
    if (operation.keys.length === 0) {
      this.add(operation.apply(new WorkingSet()));
      return;
    }
    for (const key of operation.keys) this.#isOrdered.set(key, operation.keys.length === 1);
    const at = this.replies.push(null) - 1;
    this.#running++;
    executor.submit(operation, (reply) => {
      this.#set(at, reply);
      if (--this.#running === 0) this.#onSettled?.();
    });
  }

  settled(): Promise<void> {
    return new Promise((resolve) => {
      if (this.isRunning) this.#onSettled = resolve;
      else resolve();
    });
  }

  #set(at: number, reply: Reply): void {
    this.replies[at] = reply;
    this.bytes += sizeOf(reply);
    this.#onReply();
  }
}
