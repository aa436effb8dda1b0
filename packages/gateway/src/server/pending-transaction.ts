import type { Absence, Operation } from '../execution/working-set.ts';
import { limits } from '../limits.ts';
import { ReplyError, sizeOf } from '../resp/reply.ts';

/** The memory of a queued operation or of a watch, without its arguments. */
const OPERATION_BYTES = 256;

/** What WATCH and MULTI have collected for the next EXEC. */
export class PendingTransaction {
  /** The version of each key when it was first watched. */
  readonly watched: Map<string, number> = new Map();
  /** One for each WATCH that found absent keys. */
  readonly absences: Absence[] = [];
  readonly queued: Operation[] = [];
  isOpen = false;
  hasFailed = false;
  /** A key has changed during its WATCH. */
  hasChanged = false;
  /** The database of the last queued SELECT. */
  database: number | undefined;
  bytes = 0;

  watch(key: string, version: number): void {
    this.#reserve(OPERATION_BYTES + sizeOf(key));
    this.watched.set(key, version);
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
