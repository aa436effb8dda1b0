import { entryFormats } from '@flotilla/wire';

/** The storage format of a store's data directory. A binary refuses a directory whose format it does not support. */
export interface StorageFormat {
  /** The format when the store starts. */
  readonly initial: number;
  /** Makes the format durable, disconnects peers that do not support it, then calls `done`. Calls never overlap. */
  raise(format: number, done: (failure?: Error) => void): void;
}

/** For a store without a data directory. */
const volatileFormat: StorageFormat = { initial: entryFormats.min, raise: (_format, done) => done() };

/** Tracks which formats this store supports and which one it has committed to. */
export class StoreFormat {
  readonly max: number;
  readonly #storage: StorageFormat;
  #stored: number;
  #isRaising = false;

  constructor(storage: StorageFormat = volatileFormat, max: number = entryFormats.max) {
    this.max = max;
    this.#storage = storage;
    this.#stored = storage.initial;
  }

  /** The durable storage format. */
  get stored(): number {
    return this.#stored;
  }

  /** Starts to raise the storage format, if it is supported. Callers repeat this until {@link stored} shows it. */
  raise(format: number): void {
    if (this.#isRaising || format <= this.#stored || format > this.max) return;
    this.#isRaising = true;
    this.#storage.raise(format, (failure) => {
      this.#isRaising = false;
      if (failure === undefined) this.#stored = format;
    });
  }
}
