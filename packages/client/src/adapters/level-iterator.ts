import { AbstractIterator } from 'abstract-level';
import { Cursor } from './cursor.ts';
import type { Entries } from './entries.ts';
import { adapterError } from './errors.ts';
import type { LevelKeys, LevelRange } from './level-keys.ts';
import type { IteratorSnapshot, LevelSnapshots } from './level-snapshots.ts';
import { PART_BYTES } from './part-layout.ts';
import type { StoredRange } from './shared.ts';

export interface IteratorOptions extends LevelRange {
  readonly keys: boolean;
  readonly values: boolean;
}

type Entry = [key: Uint8Array | undefined, value: Uint8Array | undefined];

/** Reads a cursor, and starts another after each seek. With `snapshots`, all its cursors read the same snapshot. */
export class LevelIterator extends AbstractIterator<object, Uint8Array, Uint8Array> {
  readonly #entries: Entries<Uint8Array>;
  readonly #keys: LevelKeys;
  readonly #options: IteratorOptions;
  readonly #snapshot: IteratorSnapshot | undefined;
  #cursor: Cursor<Entry> | undefined;
  #entriesRead = 0;
  #cancelRelease: (() => void) | undefined;
  #isReleased = false;

  constructor(
    level: object,
    entries: Entries<Uint8Array>,
    keys: LevelKeys,
    options: IteratorOptions,
    snapshots: LevelSnapshots | undefined,
  ) {
    super(level, options);
    this.#entries = entries;
    this.#keys = keys;
    this.#options = options;
    const range = keys.range(options);
    this.#snapshot = range && snapshots?.take();
    this.#start(range);
  }

  _next(): Promise<Entry | undefined> {
    const next = this.#cursor?.next() ?? Promise.resolve(undefined);
    return this.#snapshot === undefined ? next : next.then((entry) => this.#releaseAtEnd(entry));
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
    if (this.#isReleased) {
      const message =
        'the iterator has freed its snapshot at its end: seek at once, or create another iterator';
      throw adapterError('FLOTILLA_CLOSED', 'never', message);
    }
    this.#cancelRelease?.();
    this.#cancelRelease = undefined;
    void this.#cursor?.close();
    this.#start(this.#keys.rangeFrom(target, this.#options));
  }

  async _close(): Promise<void> {
    await this.#cursor?.close();
    await this.#release();
  }

  /** Some libraries never close an iterator that has ended. The delay leaves time for a seek. */
  #releaseAtEnd(entry: Entry | undefined): Entry | undefined {
    if (entry === undefined || ++this.#entriesRead >= this.limit)
      this.#cancelRelease ??= this.#snapshot?.soon(() => void this.#release());
    return entry;
  }

  async #release(): Promise<void> {
    if (this.#isReleased || this.#snapshot === undefined) return;
    this.#isReleased = true;
    await this.#snapshot.release();
  }

  #start(range: StoredRange | undefined): void {
    this.#cursor =
      range &&
      new Cursor<Entry>(
        this.#snapshot?.ready ?? this.#entries.afterWrites(range),
        range,
        this.#options,
        ({ keyBytes }, value) => [this.#options.keys ? this.#keys.visible(keyBytes) : undefined, value],
      );
  }
}
