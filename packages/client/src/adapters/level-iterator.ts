import { AbstractIterator } from 'abstract-level';
import { Cursor } from './cursor.ts';
import type { Entries } from './entries.ts';
import { IteratorState, type NamedEntry } from './iterator-state.ts';
import type { LevelKeys, LevelRange } from './level-keys.ts';
import { PART_BYTES } from './part-layout.ts';
import type { Records } from './records.ts';
import { contains, nameOf, rangeOf, spanOf } from './shared.ts';

export interface IteratorOptions extends LevelRange {
  readonly keys: boolean;
  readonly values: boolean;
}

type Entry = [key: Uint8Array | undefined, value: Uint8Array | undefined];

/** Reads the stored entries, and replaces those that its instance has written since its creation by their former values. */
export class LevelIterator extends AbstractIterator<object, Uint8Array, Uint8Array> {
  readonly #entries: Entries<Uint8Array>;
  readonly #keys: LevelKeys;
  readonly #options: IteratorOptions;
  /** Undefined if it can return no further entry, even after a seek. */
  #open: { readonly state: IteratorState; readonly ready: Promise<Records<Uint8Array>> } | undefined;
  #remaining: number;
  #cursor: Cursor<NamedEntry> | undefined;
  /** The cursor's latest entry. */
  #stored: NamedEntry | undefined;
  /** The entries that the cursor may still return. */
  #cursorRemaining = 0;

  constructor(level: object, entries: Entries<Uint8Array>, keys: LevelKeys, options: IteratorOptions) {
    super(level, options);
    this.#entries = entries;
    this.#keys = keys;
    this.#options = options;
    this.#remaining = options.limit < 0 ? Number.POSITIVE_INFINITY : options.limit;
    const range = keys.range(options);
    if (range === undefined || options.limit === 0) return;
    this.#open = { state: new IteratorState(spanOf(range), options), ready: entries.afterWrites(range) };
    // `_next` reports the error, but may never be called.
    this.#open.ready.catch(() => {});
    entries.iterators.add(this.#open.state);
  }

  async _next(): Promise<Entry | undefined> {
    if (this.#open === undefined) return undefined;
    const { state, ready } = this.#open;
    while (!state.hasEnded) {
      if (this.#cursor === undefined) this.#start(state, ready, this.#remaining);
      if (this.#stored === undefined || !contains(state.ahead, this.#stored.name)) {
        // Entries that did not exist have counted against the limit.
        if (this.#cursorRemaining === 0) this.#start(state, ready, Number.POSITIVE_INFINITY);
        this.#stored = await this.#cursor?.next();
        if (this.#stored !== undefined) this.#cursorRemaining--;
      }
      const entry = state.advance(this.#stored);
      if (entry === undefined) continue;
      if (--this.#remaining === 0) await this._close();
      if (!this.#options.keys) return [undefined, entry.value];
      return [new Uint8Array(this.#keys.visible(Buffer.from(entry.name, 'latin1'))), entry.value];
    }
    return undefined;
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
    const range = this.#keys.rangeFrom(target, this.#options);
    this.#open?.state.seek(range && spanOf(range));
    void this.#cursor?.close();
    this.#cursor = undefined;
    this.#stored = undefined;
  }

  async _close(): Promise<void> {
    if (this.#open !== undefined) this.#entries.iterators.remove(this.#open.state);
    this.#open = undefined;
    await this.#cursor?.close();
  }

  #start({ ahead }: IteratorState, ready: Promise<Records<Uint8Array>>, limit: number): void {
    void this.#cursor?.close();
    this.#cursorRemaining = limit;
    const options = { ...this.#options, limit: Number.isFinite(limit) ? limit : -1 };
    this.#cursor = new Cursor(ready, rangeOf(ahead), options, ({ keyBytes }, value) => ({
      name: nameOf(Buffer.from(keyBytes)),
      value,
    }));
  }
}
