import type { KeyWatch, WatchedKeys } from '../execution/watched-keys.ts';
import type { Operation } from '../execution/working-set.ts';
import { limits } from '../limits.ts';
import { ReplyError, sizeOf } from '../resp/reply.ts';

/** The memory of a queued operation or of a watch, without its arguments. */
const OPERATION_BYTES = 256;

/** What WATCH and MULTI have collected for the next EXEC. */
export class PendingTransaction implements Disposable {
  /** The version of each key when it was first watched. */
  readonly watched: Map<string, number> = new Map();
  readonly #watches = new Map<string, KeyWatch>();
  readonly queued: Operation[] = [];
  isOpen = false;
  hasFailed = false;
  /** The database of the last queued SELECT. */
  database: number | undefined;
  bytes = 0;

  /** Must precede the read of the key's version. */
  beginWatch(key: string, keys: WatchedKeys): void {
    if (this.#watches.has(key)) return;
    this.#reserve(OPERATION_BYTES + sizeOf(key));
    this.#watches.set(key, keys.watch(key));
  }

  /** Whether this gateway has changed a key that was absent when it was watched. */
  hasChangedAbsentKey(): boolean {
    return this.#watches.entries().some(([key, watch]) => this.watched.get(key) === 0 && watch.hasChanged());
  }

  [Symbol.dispose](): void {
    for (const watch of this.#watches.values()) watch[Symbol.dispose]();
  }

  queue(operation: Operation, argumentBytes: number): void {
    this.#reserve(OPERATION_BYTES + argumentBytes);
    this.queued.push(operation);
  }

  #reserve(bytes: number): void {
    if (this.bytes + bytes > limits.requestBytes)
      throw new ReplyError(
        `ERR the transaction exceeds ${limits.requestBytes} bytes: split it into smaller ones`,
      );
    this.bytes += bytes;
  }
}
