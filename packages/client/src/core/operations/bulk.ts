import type { ClientCore } from '../client-core.ts';
import { type ClientFailure, type FailureCode, failure } from '../failure.ts';
import type { ReadOperation, WriteOperation } from './operation.ts';

/** Enough to fill every batch, and at most this share of the client's limits, so that other calls fit too. */
const WINDOW_OPERATIONS = 4_096;
const WINDOW_BYTES = 16_777_216;
const SHARE = 1 / 4;

type BulkCore<Item> = Pick<ClientCore, 'settings' | 'deadlineMs' | 'giveUp'> & { submit(item: Item): void };

/**
 * Runs any number of operations, a window at a time. The first failure cancels the rest. An item's `settled`
 * method must call {@link itemSettled}.
 */
export abstract class Bulk<Item extends WriteOperation | ReadOperation> {
  failure: ClientFailure | undefined;
  /** Set if the call has no timeout of its own. */
  waitsForTransfers = false;
  readonly #core: BulkCore<Item>;
  readonly #count: number;
  readonly #timeoutMs: number;
  readonly #open = new Set<Item>();
  #openBytes = 0;
  #next = 0;
  #isDone = false;

  /** Each item has `timeoutMs` from its own start, so the size of the call does not matter. */
  constructor(core: BulkCore<Item>, count: number, timeoutMs: number) {
    this.#core = core;
    this.#count = count;
    this.#timeoutMs = timeoutMs;
  }

  protected abstract create(index: number): Item;

  /** Called for each item, also a cancelled one. Returns a failure if the item's result is invalid. */
  protected abstract take(item: Item): ClientFailure | undefined;

  /** Called once, when all items have settled. */
  protected abstract finished(): void;

  start(): void {
    const { operationsMax, operationBytesMax } = this.#core.settings;
    const countMax = Math.min(WINDOW_OPERATIONS, Math.floor(operationsMax * SHARE));
    const bytesMax = Math.min(WINDOW_BYTES, operationBytesMax * SHARE);
    // Refills half of the window at a time. Refilling after each reply makes the batches smaller and smaller.
    if (2 * this.#open.size > countMax || 2 * this.#openBytes > bytesMax) return;
    const deadlineMs = this.#core.deadlineMs(this.#timeoutMs);
    const isContinuation = this.#next > 0;
    while (!this.#isDone && this.#next < this.#count) {
      if (this.#open.size > 0 && (this.#open.size >= countMax || this.#openBytes >= bytesMax)) return;
      const item = this.create(this.#next++);
      item.deadlineMs = deadlineMs;
      item.isContinuation = isContinuation;
      item.measure();
      this.#open.add(item);
      this.#openBytes += item.bytes;
      this.#core.submit(item);
    }
    if (this.#isDone || this.#open.size > 0) return;
    this.#isDone = true;
    this.finished();
  }

  giveUp(code: FailureCode, message: string, cause?: unknown): void {
    if (!this.#isDone) this.#fail(failure(code, message, 'not-applied', {}, cause));
  }

  itemSettled(item: Item): void {
    this.#open.delete(item);
    this.#openBytes -= item.bytes;
    const reason = this.take(item) ?? item.failure;
    if (this.#isDone) return;
    if (reason === undefined) this.start();
    else this.#fail(reason);
  }

  #fail(reason: ClientFailure): void {
    this.#isDone = true;
    this.failure = reason;
    for (const item of [...this.#open])
      this.#core.giveUp(item, 'aborted', 'another key of the same call failed');
    this.finished();
  }
}
