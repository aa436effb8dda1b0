import type { Executor } from '../execution/executor.ts';
import { UnknownOutcome } from '../execution/failures.ts';
import { needsCommit, type Operation, WorkingSet } from '../execution/working-set.ts';
import { limits } from '../limits.ts';
import { type Reply, sizeOf } from '../resp/reply.ts';

/** Consecutive commands of one connection that commit together, and their replies in request order. */
export class Batch {
  readonly replies: Reply[] = [];
  /** The size of the requests, and of the replies so far. */
  bytes = 0;
  hasUnknownOutcome = false;
  readonly #onReply: () => void;
  readonly #operations: Operation[] = [];
  /** The position of each operation's reply. */
  readonly #positions: number[] = [];
  #keyCount = 0;

  constructor(onReply: () => void) {
    this.#onReply = onReply;
  }

  get isFull(): boolean {
    return (
      Math.max(this.replies.length, this.#keyCount) >= limits.batchKeys || this.bytes >= limits.readAheadBytes
    );
  }

  get needsCommit(): boolean {
    return this.#operations.length > 0;
  }

  add(reply: Reply): void {
    this.#set(this.replies.length, reply);
    this.#onReply();
  }

  queue(operation: Operation): void {
    if (!needsCommit(operation)) {
      // Only scripts and EXEC return a promise.
      this.add(operation.apply(new WorkingSet()) as Reply);
      return;
    }
    this.#operations.push(operation);
    this.#positions.push(this.replies.push(null) - 1);
    this.#keyCount += operation.keys.length;
  }

  async commit(executor: Executor): Promise<void> {
    const replies = await executor.run(this.#operations);
    for (const [at, reply] of replies.entries()) this.#set(this.#positions[at] as number, reply);
    this.#onReply();
  }

  #set(at: number, reply: Reply): void {
    this.replies[at] = reply;
    this.bytes += sizeOf(reply);
    this.hasUnknownOutcome ||= reply instanceof UnknownOutcome;
  }
}
