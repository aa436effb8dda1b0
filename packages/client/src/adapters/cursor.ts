import type { ScanRange } from '../calls/ranges.ts';
import type { Db } from '../db.ts';
import type { KeyInfo, KeyRecord } from '../values.ts';
import { explained } from './errors.ts';
import { referenceIn } from './part-layout.ts';
import { type StoredRange, startsWith } from './shared.ts';

export interface CursorOptions {
  readonly reverse: boolean;
  /** -1 means no limit. */
  readonly limit: number;
  readonly values: boolean;
}

/** The records of an adapter. */
export interface CursorSource {
  readonly db: Db;
  readonly parts: { readonly range: StoredRange };
  hasParts: boolean;
  withoutParts(range: StoredRange): StoredRange[];
  resolve(record: KeyRecord): Promise<Uint8Array | undefined>;
}

type Convert<T> = (record: KeyInfo, value: Uint8Array | undefined) => T;

/** Reads the entries of a range. It skips the reserved keys, and loads a large value only when that is next. */
export class Cursor<T> {
  readonly #ready: Promise<CursorSource>;
  readonly #range: StoredRange;
  readonly #options: CursorOptions;
  readonly #convert: Convert<T>;
  #source: CursorSource | undefined;
  #sections: StoredRange[] = [];
  #scan: AsyncGenerator<KeyInfo | KeyRecord, void, undefined> | undefined;
  #remaining: number;
  /** A scan ends when it fails, which a caller that tries again must not take for the end of the range. */
  #failure: Error | undefined;

  constructor(ready: Promise<CursorSource>, range: StoredRange, options: CursorOptions, convert: Convert<T>) {
    // `next` reports the error, but may never be called.
    ready.catch(() => {});
    this.#ready = ready;
    this.#range = range;
    this.#options = options;
    this.#convert = convert;
    this.#remaining = options.limit < 0 ? Number.POSITIVE_INFINITY : options.limit;
  }

  async next(): Promise<T | undefined> {
    if (this.#failure !== undefined) throw this.#failure;
    const source = this.#source ?? this.#begin(await this.#ready);
    try {
      while (this.#scan !== undefined && this.#remaining > 0) {
        const { done, value: record } = await this.#scan.next();
        if (done === true) {
          this.#openSection(source);
          continue;
        }
        const key = record.keyBytes;
        let value = (record as Partial<KeyRecord>).value;
        let isEntry = !startsWith(key, source.parts.range.from);
        if (isEntry && referenceIn(value) !== undefined) {
          value = await source.resolve(record as KeyRecord);
          isEntry = value !== undefined;
        }
        if (isEntry) {
          this.#remaining--;
          return this.#convert(record, value);
        }
        // The record has counted against the limit of the scan, so another scan continues after it.
        await this.close();
        source.hasParts = true;
        this.#begin(source, key);
      }
      return undefined;
    } catch (error) {
      this.#failure = explained(error as Error);
      throw error;
    }
  }

  async close(): Promise<void> {
    await this.#scan?.return();
  }

  #begin(source: CursorSource, after?: Uint8Array): CursorSource {
    this.#source = source;
    this.#sections = source.hasParts ? source.withoutParts(this.#range) : [this.#range];
    if (this.#options.reverse) this.#sections.reverse();
    if (after !== undefined)
      this.#sections = this.#sections.filter(({ from, to }) =>
        this.#options.reverse ? from.compare(after) < 0 : to.compare(after) > 0,
      );
    this.#openSection(source, after);
    return source;
  }

  #openSection({ db }: CursorSource, after?: Uint8Array): void {
    const { reverse, limit, values } = this.#options;
    const section = this.#sections.shift();
    const range: ScanRange = {
      ...section,
      reverse,
      ...(limit >= 0 && { limit: this.#remaining }),
      ...(after && { after }),
    };
    this.#scan = section && (values ? db.scan(range) : db.keys(range));
  }
}
