import { AbstractIterator } from 'abstract-level';
import { Cursor } from './cursor.ts';
import type { Entries } from './entries.ts';
import type { LevelKeys, LevelRange } from './level-keys.ts';
import { PART_BYTES } from './part-layout.ts';
import type { StoredRange } from './shared.ts';

export interface IteratorOptions extends LevelRange {
  readonly keys: boolean;
  readonly values: boolean;
}

type Entry = [key: Uint8Array | undefined, value: Uint8Array | undefined];

/** Reads a cursor, and starts another after each seek. */
export class LevelIterator extends AbstractIterator<object, Uint8Array, Uint8Array> {
  readonly #entries: Entries<Uint8Array>;
  readonly #keys: LevelKeys;
  readonly #options: IteratorOptions;
  #cursor: Cursor<Entry> | undefined;

  constructor(level: object, entries: Entries<Uint8Array>, keys: LevelKeys, options: IteratorOptions) {
    super(level, options);
    this.#entries = entries;
    this.#keys = keys;
    this.#options = options;
    this.#start(keys.range(options));
  }

  _next(): Promise<Entry | undefined> {
    return this.#cursor?.next() ?? Promise.resolve(undefined);
  }

  /** Stops after a large value, because streams ask for 1,000 entries at once. */
  async _nextv(size: number): Promise<Entry[]> {
    const entries: Entry[] = [];
    while (entries.length < size) {
      const entry = await this._next();
      if (entry === undefined) break;
      entries.push(entry);
      if ((entry[1]?.length ?? 0) > PART_BYTES) break;
    }
    return entries;
  }

  _seek(target: Uint8Array): void {
    void this._close();
    this.#start(this.#keys.rangeFrom(target, this.#options));
  }

  async _close(): Promise<void> {
    await this.#cursor?.close();
  }

  #start(range: StoredRange | undefined): void {
    this.#cursor =
      range &&
      new Cursor<Entry>(this.#entries.afterWrites(range), range, this.#options, ({ keyBytes }, value) => [
        this.#options.keys ? this.#keys.visible(keyBytes) : undefined,
        value,
      ]);
  }
}
