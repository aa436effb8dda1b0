import { limitError } from './errors.ts';
import { MARKER } from './part-layout.ts';
import { type StoredRange, startsWith } from './shared.ts';

/** The options of an iterator or of `clear`, as abstract-level passes them. */
export interface LevelRange {
  readonly gt?: Uint8Array;
  readonly gte?: Uint8Array;
  readonly lt?: Uint8Array;
  readonly lte?: Uint8Array;
  readonly reverse: boolean;
  /** -1 means no limit. */
  readonly limit: number;
}

/** Maps the keys of one Level database to stored keys. Unlike a namespace of the client, it allows the empty key. */
export class LevelKeys {
  readonly #prefix: Buffer;
  readonly #end: Buffer;

  constructor({ from, to }: StoredRange) {
    this.#prefix = from;
    this.#end = to;
  }

  /** Like `stored`, but refuses the keys of parts. */
  writable(key: Uint8Array): Buffer {
    if (!startsWith(key, MARKER)) return this.stored(key);
    const message =
      'a key starts with the bytes that are reserved for the parts of large values: use another key';
    throw limitError('FLOTILLA_INVALID_ARGUMENT', 'never', message);
  }

  stored(key: Uint8Array): Buffer {
    return Buffer.concat([this.#prefix, key]);
  }

  visible(stored: Uint8Array): Uint8Array {
    return stored.subarray(this.#prefix.length);
  }

  /** An inclusive bound takes precedence. Returns undefined if no key can be in the range. */
  range({ gt, gte, lt, lte }: LevelRange): StoredRange | undefined {
    const from = (gte && this.stored(gte)) ?? (gt && this.#after(gt)) ?? this.#prefix;
    const to = (lte && this.#after(lte)) ?? (lt && this.stored(lt)) ?? this.#end;
    return Buffer.compare(from, to) < 0 ? { from, to } : undefined;
  }

  /** The part of a range that an iterator visits after a seek. It is undefined if the target is outside the range. */
  rangeFrom(target: Uint8Array, options: LevelRange): StoredRange | undefined {
    const whole = this.range(options);
    const key = this.stored(target);
    if (whole === undefined || Buffer.compare(key, whole.from) < 0 || Buffer.compare(key, whole.to) >= 0)
      return undefined;
    return options.reverse ? { ...whole, to: this.#after(target) } : { ...whole, from: key };
  }

  #after(key: Uint8Array): Buffer {
    return Buffer.concat([this.#prefix, key, Uint8Array.of(0)]);
  }
}
