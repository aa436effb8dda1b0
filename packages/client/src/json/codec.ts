import { isUtf8 } from 'node:buffer';
import { quote } from '@flotilla/base';
import { InvalidArgumentError, InvalidValueError, type ValueIssue } from '../errors.ts';
import type { KeySpace } from '../key-space.ts';
import { checkOptions } from '../options/check.ts';
import { printable } from '../printable.ts';
import { type Bytes, type KeyRecord, keyOf, textOf } from '../values.ts';
import { checked, type Reading } from './check.ts';
import { describeIssues, issuesOf } from './issues.ts';
import { mayRound, parseExactly, parseValue } from './numbers.ts';
import { jsonRules } from './option-rules.ts';
import { ABSENT, detached, type Origin, withOrigin } from './origin.ts';
import type { SchemaResult, StandardSchema } from './schema.ts';
import { covers, flatCopyOf } from './tree.ts';
import type { JsonOptions, JsonRecord } from './types.ts';
import { JsonWriter, Refusal } from './writer.ts';

export function orThrow<T>(result: T | InvalidValueError): T {
  if (result instanceof InvalidValueError) throw result;
  return result;
}

/** A result that is a promise only if the schema is asynchronous. */
export type Eventual<T> = T | Promise<T>;

export function after<T, R>(result: Eventual<T>, next: (value: T) => Eventual<R>): Eventual<R> {
  return result instanceof Promise ? result.then(next) : next(result);
}

/** `origin` returns what a write needs to replace the value. `flat` is the stored JSON, if `flatCopyOf` has copied it. */
export type Parsed<T> =
  { readonly value: T; readonly flat: unknown; readonly origin: () => Origin } | InvalidValueError;

/** The schema's output, its input, and whether that has the exact numbers of the text. `flat` is a result of `flatCopyOf`. */
type Validated<T> =
  | { readonly value: T; readonly json: unknown; readonly isExact: boolean; readonly flat?: unknown }
  | InvalidValueError;

const NOT_JSON: readonly ValueIssue[] = [{ path: [], message: 'it is not JSON' }];

function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}

function schemaOf<T>(options: JsonOptions<T, unknown>): StandardSchema<unknown, T> | undefined {
  if ('~standard' in Object(options))
    throw new InvalidArgumentError('a schema is an option of json: use json(prefix, { schema })');
  checkOptions('json', options, jsonRules);
  const { schema } = options;
  if (schema === undefined && 'schema' in options)
    throw new InvalidArgumentError('schema is undefined: check its import, or omit it to validate nothing');
  if (schema === undefined || typeof schema?.['~standard']?.validate === 'function') return schema;
  throw new InvalidArgumentError(
    'schema must implement Standard Schema: use a validator such as Zod 3.24 or later, Valibot or ArkType',
  );
}

/** Converts between the values of a typed view and stored JSON. */
export class JsonCodec<T> {
  readonly #keys: KeySpace;
  readonly #schema: StandardSchema<unknown, T> | undefined;

  constructor(keys: KeySpace, options: JsonOptions<T, unknown>) {
    this.#keys = keys;
    this.#schema = schemaOf(options);
  }

  get schema(): StandardSchema<unknown, T> | undefined {
    return this.#schema;
  }

  /**
   * Returns the JSON text, and throws or rejects through `validation` if it is invalid. The schema sees the parsed text,
   * as it will on a read, so a view cannot write what it cannot read. The unknown fields of `replaced` are kept.
   */
  encode(
    key: Bytes,
    value: unknown,
    replaced?: Origin,
  ): { readonly text: string; readonly validation: Promise<unknown> | undefined } {
    const name = textOf(keyOf(key));
    const target = { key: this.#keys.describe(name), replaced };
    const writer = this.#refusing(name, () => new JsonWriter(value, target));
    if (this.#schema === undefined && !writer.needsCheck) return { text: writer.text, validation: undefined };
    const given = writer.keepsFields ? detached(value) : undefined;
    return {
      text: writer.text,
      validation: this.#run(name, checked(writer, given, this.#schema !== undefined)),
    };
  }

  /**
   * Parses and validates a value. It never throws, and is synchronous if the schema is. `version` is that of the
   * stored record, or undefined for a value that is about to be written.
   */
  parse(key: string, stored: Bytes, version: number | undefined): Eventual<Parsed<T>> {
    const text = typeof stored === 'string' ? stored : textOf(stored);
    // The decoder replaces invalid bytes, which a write would then lose.
    if (typeof stored !== 'string' && text.includes('\ufffd') && !isUtf8(stored))
      return this.#error(key, version, NOT_JSON);
    return after(this.#validate(key, text, version), (validated): Parsed<T> => {
      if (validated instanceof InvalidValueError) return validated;
      const { value, json, isExact, flat } = validated;
      try {
        // A schema can change its input.
        if (isExact && (this.#schema === undefined || covers(value, flat ?? JSON.parse(text))))
          return { value, flat, origin: () => ({ seen: JSON.parse(text), stored: parseExactly(text) }) };
        const read = withOrigin(value, parseExactly(text), this.#keys.describe(key));
        return { value: read.value, flat, origin: () => read.origin };
      } catch (thrown) {
        return this.#schemaError(key, version, json, thrown);
      }
    });
  }

  /**
   * Decodes a stored record. It never throws. `keyBytes` is the record's key within the view. `onOrigin` receives what
   * `encode` needs to replace the value.
   */
  async decode(
    record: KeyRecord,
    keyBytes: Uint8Array = record.keyBytes,
    onOrigin?: (origin: () => Origin) => void,
  ): Promise<JsonRecord<T> | InvalidValueError> {
    const { version, createVersion, ttl } = record;
    const key = keyBytes === record.keyBytes ? record.key : textOf(keyBytes);
    const parsed = await this.parse(key, record.value, version);
    if (parsed instanceof InvalidValueError) return parsed;
    onOrigin?.(parsed.origin);
    const typed = { key, keyBytes, value: parsed.value, version, createVersion };
    return printable(ttl === undefined ? typed : { ...typed, ttl });
  }

  /** Returns what `encode` needs to replace a record. Throws if it is invalid, because its unknown fields cannot be told. */
  originOf(record: Pick<KeyRecord, 'key' | 'value' | 'version'> | undefined): Eventual<Origin> {
    if (record === undefined) return ABSENT;
    return after(this.parse(record.key, record.value, record.version), (parsed) => {
      if (!(parsed instanceof InvalidValueError)) return parsed.origin();
      parsed.message += '. To repair it, use update() in a view without a schema';
      throw parsed;
    });
  }

  /** Returns the error for a value that is about to be written. */
  refusal(key: string, message: string): InvalidValueError {
    return this.#error(key, undefined, [{ path: [], message }]);
  }

  #refusing<R>(key: string, write: () => R): R {
    try {
      return write();
    } catch (thrown) {
      const path = thrown instanceof Refusal ? thrown.path : [];
      const error = this.#error(key, undefined, [{ path, message: messageOf(thrown) }]);
      Error.captureStackTrace(error, this.#refusing);
      throw error;
    }
  }

  /** Reads the texts of a check with the schema. */
  #run(
    key: string,
    check: Reading<InvalidValueError | undefined>,
    last?: Validated<T>,
  ): Promise<undefined> | undefined {
    for (let read = last; ;) {
      const returned = read instanceof InvalidValueError ? read : read?.value;
      const step = this.#refusing(key, () => check.next(returned));
      if (step.done) return orThrow(step.value);
      const next = this.#validate(key, step.value, undefined);
      if (next instanceof Promise) return next.then((result) => this.#run(key, check, result));
      read = next;
    }
  }

  #validate(key: string, text: string, version: number | undefined): Eventual<Validated<T>> {
    const isExact = !mayRound(text);
    let json: unknown;
    try {
      json = isExact ? JSON.parse(text) : parseValue(text);
    } catch {
      // The error of the parser quotes the text.
      return this.#error(key, version, NOT_JSON);
    }
    if (this.#schema === undefined) return { value: json as T, json, isExact };
    const flat = flatCopyOf(json);
    const onThrown = (thrown: unknown): InvalidValueError => this.#schemaError(key, version, json, thrown);
    const onResult = (result: SchemaResult<T>): Validated<T> =>
      result.issues
        ? this.#error(key, version, issuesOf(result.issues, json), json)
        : { value: result.value, json, isExact, flat };
    try {
      const result = this.#schema['~standard'].validate(json);
      return 'then' in result ? Promise.resolve(result).then(onResult).catch(onThrown) : onResult(result);
    } catch (thrown) {
      return onThrown(thrown);
    }
  }

  #schemaError(key: string, version: number | undefined, json: unknown, thrown: unknown): InvalidValueError {
    const issues = [{ path: [], message: `the schema threw: ${messageOf(thrown)}` }];
    return this.#error(key, version, issues, json);
  }

  /** `json` is the value, if the issues may quote it. The error has no cause, which could also contain it. */
  #error(
    key: string,
    version: number | undefined,
    issues: readonly ValueIssue[],
    json?: unknown,
  ): InvalidValueError {
    const stored = quote(this.#keys.describe(key));
    const why = describeIssues(issues, json);
    const message =
      version === undefined
        ? `the value for ${stored} is invalid (${why}): nothing was written; correct the value`
        : `the stored value of ${stored} is invalid (${why}): replace or delete it, or change the schema`;
    const error = new InvalidValueError(message, key, version, issues);
    // A stack has ten frames, and must reach the application.
    Error.captureStackTrace(error, this.#error);
    return error;
  }
}
