import type { Scope } from '../calls/scope.ts';
import { InvalidValueError } from '../errors.ts';
import { limitArguments } from '../options/check.ts';
import { printable } from '../printable.ts';
import { traced } from '../telemetry.ts';
import type { Bytes, KeyRecord } from '../values.ts';
import { Emitter } from '../watch/emitter.ts';
import { Mirror, type MirrorChange, type MirrorOptions } from '../watch/mirror.ts';
import { type JsonCodec, orThrow } from './codec.ts';
import type { JsonRecord } from './types.ts';

/** The options of a mirror of a typed view. `maxBytes` counts the JSON text, not the parsed values. */
export interface JsonMirrorOptions extends Omit<MirrorOptions, 'prefix'> {
  /** The keys to copy. Default: the whole view. */
  readonly prefix?: Bytes;
  /**
   * Receives the error of each invalid record, also while the mirror loads. If it throws, the mirror stops. By default
   * the first invalid record causes a process warning.
   */
  readonly onInvalid?: (error: InvalidValueError) => void;
}

/** The argument of a typed mirror's `change` event. */
export interface JsonChange<T> extends Pick<MirrorChange, 'key' | 'keyBytes'> {
  /** The new record; undefined if the key was deleted or its value is invalid. */
  readonly record: JsonRecord<T> | undefined;
  /** The replaced record; undefined if the key was created or its value was invalid. */
  readonly previous: JsonRecord<T> | undefined;
  /** Set if the new value is invalid. */
  readonly error?: InvalidValueError;
}

type Decoded<T> = JsonRecord<T> | InvalidValueError;

function validOf<T>(decoded: Decoded<T> | undefined): JsonRecord<T> | undefined {
  return decoded instanceof InvalidValueError ? undefined : decoded;
}

function warnOfFirst(): (error: InvalidValueError) => void {
  let hasWarned = false;
  return ({ message, code }) => {
    if (hasWarned) return;
    hasWarned = true;
    const detail = "The mirror's `errors` lists all invalid records. Pass `onInvalid` to handle them.";
    process.emitWarning(message, { type: 'FlotillaWarning', code, detail });
  };
}

/**
 * A {@link Mirror} of a typed view, which parses and validates each value once. Its `change` event has a
 * {@link JsonChange}. An invalid record does not affect the other keys.
 */
export class JsonMirror<T>
  extends Emitter<{ readonly change: JsonChange<T>; readonly close: Error | undefined }>
  implements Iterable<JsonRecord<T>>, Disposable
{
  readonly #mirror: Mirror;
  /** Has every record of the mirror. */
  readonly #decoded: WeakMap<KeyRecord, Decoded<T>>;

  /** @internal */
  static async open<T>(
    scope: Scope,
    codec: JsonCodec<T>,
    options: MirrorOptions,
    onInvalid: (error: InvalidValueError) => void = warnOfFirst(),
  ): Promise<JsonMirror<T>> {
    const decoded = new WeakMap<KeyRecord, Decoded<T>>();
    const opening = Mirror.open(scope, options, async (record, stop) => {
      const result = await codec.decode(record);
      decoded.set(record, result);
      if (result instanceof InvalidValueError && !stop.aborted) onInvalid(result);
    });
    return new JsonMirror(await traced(scope, 'mirror', opening, options?.prefix), decoded);
  }

  private constructor(mirror: Mirror, decoded: WeakMap<KeyRecord, Decoded<T>>) {
    super();
    this.#mirror = mirror;
    this.#decoded = decoded;
    mirror.on('close', (error) => this.emit('close', error));
    mirror.on('change', ({ key, keyBytes, record, previous }) => {
      const [now, before] = [this.#find(record), this.#find(previous)];
      const change = { key, keyBytes, record: validOf(now), previous: validOf(before) };
      this.emit('change', printable(now instanceof InvalidValueError ? { ...change, error: now } : change));
    });
  }

  /** How far the mirror may be behind, in ms. It has every older change. */
  get age(): number {
    return this.#mirror.age;
  }

  /** The number of records, including invalid ones. */
  get size(): number {
    return this.#mirror.size;
  }

  /** The errors of the records that are invalid now. */
  get errors(): InvalidValueError[] {
    return [...this.#mirror]
      .map((record) => this.#find(record))
      .filter((each) => each instanceof InvalidValueError);
  }

  /** Returns the record of a key, or throws `InvalidValueError` if it is invalid. The record is shared: do not modify it. */
  get(key: Bytes): JsonRecord<T> | undefined {
    return orThrow(this.#find(this.#mirror.get(key)));
  }

  /** Iterates over the valid records in no particular order. */
  *[Symbol.iterator](): Iterator<JsonRecord<T>> {
    for (const record of this.#mirror) {
      const valid = validOf(this.#find(record));
      if (valid !== undefined) yield valid;
    }
  }

  /** Stops the updates. Later reads throw `ClosedError`. */
  close(): void {
    this.#mirror.close();
  }

  /** Calls `close` at the end of a `using` block. */
  [Symbol.dispose](): void {
    this.close();
  }

  #find(record: KeyRecord | undefined): Decoded<T> | undefined {
    return record && this.#decoded.get(record);
  }
}

limitArguments<Omit<JsonMirror<unknown>, 'on' | 'off'>>(JsonMirror.prototype, {
  async: {},
  sync: { get: 1, close: 0 },
});
