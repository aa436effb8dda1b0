import { AbstractIterator } from 'abstract-level';
import type { Db } from '../db.ts';
import type { LevelKeys, LevelRange, StoredRange } from './level-keys.ts';

export interface IteratorOptions extends LevelRange {
  readonly keys: boolean;
  readonly values: boolean;
}

/** Reads a scan, and starts another after each seek. */
export class LevelIterator extends AbstractIterator<object, Uint8Array, Uint8Array> {
  readonly #client: Db;
  readonly #keys: LevelKeys;
  readonly #options: IteratorOptions;
  #scan: AsyncGenerator<{ keyBytes: Uint8Array; value?: Uint8Array }, void, undefined> | undefined;
  /** A scan ends when it fails, which a caller that tries again must not take for the end of the range. */
  #failure: Error | undefined;

  constructor(level: object, client: Db, keys: LevelKeys, options: IteratorOptions) {
    super(level, options);
    this.#client = client;
    this.#keys = keys;
    this.#options = options;
    this.#start(keys.range(options));
  }

  async _next(): Promise<[key: Uint8Array | undefined, value: Uint8Array | undefined] | undefined> {
    if (this.#failure !== undefined) throw this.#failure;
    const next = await this.#scan?.next().catch((error: Error) => {
      this.#failure = error;
      throw error;
    });
    if (next === undefined || next.done === true) return undefined;
    const { keyBytes, value } = next.value;
    return [this.#options.keys ? this.#keys.visible(keyBytes) : undefined, value];
  }

  _seek(target: Uint8Array): void {
    void this._close();
    this.#failure = undefined;
    this.#start(this.#keys.rangeFrom(target, this.#options));
  }

  async _close(): Promise<void> {
    await this.#scan?.return();
  }

  #start(range: StoredRange | undefined): void {
    const { reverse, limit, values } = this.#options;
    const options = range && { ...range, reverse, ...(limit >= 0 && { limit }) };
    this.#scan = options && (values ? this.#client.scan(options) : this.#client.keys(options));
  }
}
