import type { PageRecord } from '@flotilla/wire';
import type { ScanCursor } from '../core/index.ts';
import { errorOf } from '../errors.ts';
import { type CallOptions, checkSignal, watchSignal } from '../promise-operations.ts';

type Step<T> = Promise<IteratorResult<T, void>>;

/**
 * An asynchronous generator over the records of a cursor. A buffered record is returned directly, because a `yield` costs
 * three promises. Everything else is left to a native generator, which queues concurrent calls.
 */
export class CursorIterator<T> implements AsyncGenerator<T, void, undefined> {
  declare [Symbol.asyncIterator]: () => this;
  declare [Symbol.asyncDispose]: () => Promise<void>;
  readonly #generator: AsyncGenerator<T, void, undefined>;
  readonly #convert: (record: PageRecord) => T;
  #cursor: ScanCursor | undefined;
  /** The calls to the generator for which it has not yielded a record. No later call may overtake them. */
  #queued = 0;

  static {
    const generatorPrototype = Object.getPrototypeOf(async function* () {}.prototype);
    Object.setPrototypeOf(CursorIterator.prototype, generatorPrototype);
  }

  constructor(open: () => ScanCursor, options: CallOptions, convert: (record: PageRecord) => T) {
    this.#convert = convert;
    this.#generator = this.#generate(open, options);
  }

  next(): Step<T> {
    const record = this.#queued === 0 ? this.#cursor?.take() : undefined;
    if (record !== undefined) return Promise.resolve({ value: this.#convert(record), done: false });
    this.#queued++;
    return this.#generator.next();
  }

  return(value: void | PromiseLike<void>): Step<T> {
    this.#queued++;
    return this.#generator.return(value);
  }

  throw(error: unknown): Step<T> {
    this.#queued++;
    return this.#generator.throw(error);
  }

  async *#generate(open: () => ScanCursor, options: CallOptions): AsyncGenerator<T, void, undefined> {
    const cursor = open();
    this.#cursor = cursor;
    checkSignal(options.signal);
    const unwatch = watchSignal(options.signal, cursor);
    try {
      for (;;) {
        const record = cursor.take();
        if (record !== undefined) {
          this.#queued--;
          yield this.#convert(record);
          continue;
        }
        if (cursor.failure !== undefined) throw errorOf(cursor.failure);
        if (cursor.isDone) return;
        await new Promise<void>((resolve) => {
          cursor.fill(resolve);
          cursor.sendEarly();
        });
      }
    } finally {
      unwatch();
      cursor.close();
    }
  }
}
