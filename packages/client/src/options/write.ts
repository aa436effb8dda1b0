import { Flag, Op } from '@flotilla/wire';
import { InvalidArgumentError } from '../errors.ts';
import { type CallOptions, checkSignal, type PromisedWrite, timeoutOf } from '../promise-operations.ts';
import { type Bytes, valueBytes, wholeNumber } from '../values.ts';
import { adviceByName, checkOptions, type OptionRules } from './check.ts';
import { callOptions } from './rules.ts';
import { hasBounds, type IncrementBounds, initialTtlOf, type UpdateOptions } from './update.ts';

/** The options of a write. If a condition (`if…`) does not hold, the write throws `ConflictError`. */
export interface WriteOptions extends CallOptions {
  /** Writes only if the key has this version. 0 means that the key must be absent. */
  readonly ifVersion?: number;
  /** Writes only if the key is absent. */
  readonly ifAbsent?: boolean;
  /** Writes only if the key exists. */
  readonly ifPresent?: boolean;
  /** Writes only if the key has this value. */
  readonly ifValue?: Bytes;
  /** The time to live in ms. By default the record does not expire. */
  readonly ttl?: number;
  /** A put keeps the expiry of the record that it replaces. `append` and `increment` always do. */
  readonly keepTtl?: boolean;
  /** Returns the record as it was just before the write. Costs a read, and a retry if the key changes meanwhile. */
  readonly previous?: boolean;
}

/**
 * An option of a write is a condition unless it is named here. A new one therefore does not compile until both tables
 * below have it. The calls that take no conditions, such as `putMany`, then refuse it.
 */
type Conditions = Required<Omit<WriteOptions, keyof CallOptions | 'ttl' | 'keepTtl' | 'previous'>>;

const conditionOptions: {
  readonly [Name in keyof Conditions]: Conditions[Name] extends boolean ? 'boolean' : 'value';
} = { ifVersion: 'value', ifAbsent: 'boolean', ifPresent: 'boolean', ifValue: 'value' };

/** For `adviceByName`. */
export const CONDITIONS: string = Object.keys(conditionOptions).join(' ');

/** Of several conditions, a `ConflictError` names the last in this order. */
const setters = Object.values({
  ifPresent(write, { ifPresent }) {
    if (ifPresent !== true) return;
    write.flags |= Flag.ifPresent;
    write.expectation = 'present';
  },
  ifAbsent(write, { ifAbsent }) {
    if (ifAbsent !== true) return;
    write.flags |= Flag.ifAbsent;
    write.expectation = 0;
  },
  ifValue(write, { ifValue }) {
    if (ifValue === undefined) return;
    write.flags |= Flag.ifValue;
    write.expected = valueBytes(ifValue, 'an expected value');
    write.expectation = 'value';
  },
  ifVersion(write, { ifVersion }) {
    if (ifVersion === undefined) return;
    write.flags |= Flag.ifVersion;
    write.version = wholeNumber(ifVersion, 'ifVersion', 0);
    write.expectation = write.version;
  },
} satisfies Record<keyof Conditions, (write: PromisedWrite, options: WriteOptions) => void>);

export function suggestWrite(given: unknown): string {
  return typeof given === 'number'
    ? `use { ttl: ${given} } for a time to live in ms, or { ifVersion: ${given} } for a condition`
    : 'use, for example, { ttl: 5000 } or { ifAbsent: true }';
}

/** The options of `expire` and `persist`: the conditions of a write, `timeout` and `signal`. */
export type ExpireOptions = Omit<WriteOptions, 'ttl' | 'keepTtl' | 'previous'>;

export const TTL_ADVICE: Readonly<Record<string, string>> = {
  'use "ttl", in ms': 'ex px expire expires expireIn expiresIn expiresAt expirationTtl lease',
};

export const expireRules: OptionRules<ExpireOptions> = { options: { ...callOptions, ...conditionOptions } };

const deleteRules: OptionRules<Omit<WriteOptions, 'ttl' | 'keepTtl'>> = {
  options: { ...expireRules.options, previous: 'boolean' },
  suggest: () => 'use deleteMany([key, ...]) for several keys, or { ifVersion } for a condition',
};

const putRules: OptionRules<WriteOptions> = {
  options: { ttl: 'value', keepTtl: 'boolean', ...deleteRules.options },
  advice: adviceByName(TTL_ADVICE),
  suggest: suggestWrite,
};

const appendRules: OptionRules<WriteOptions & UpdateOptions> = {
  ...putRules,
  options: { ...putRules.options, initialTtl: 'value' },
};

const incrementRules: OptionRules<AnyWriteOptions> = {
  ...putRules,
  options: { ...appendRules.options, min: 'value', max: 'value' },
};

const rulesByOp: Partial<Record<Op, OptionRules<ExpireOptions>>> = {
  [Op.delete]: deleteRules,
  [Op.append]: appendRules,
  [Op.increment]: incrementRules,
};

/** The options of any write. */
export type AnyWriteOptions = WriteOptions & UpdateOptions & IncrementBounds;

/** Rejects invalid options of a write. A misspelled or undefined condition must not turn into an unconditional write. */
export function checkWriteOptions(options: WriteOptions, op: Op): void {
  checkOptions<ExpireOptions>('this write', options, rulesByOp[op] ?? putRules);
  for (const name in options) {
    if (options[name as keyof WriteOptions] === undefined && name in conditionOptions) {
      const advice = name === 'ifVersion' ? '; use 0 for a key that must be absent' : '';
      throw new InvalidArgumentError(`${name} is undefined: omit it for an unconditional write${advice}`);
    }
  }
  if (options.keepTtl === true && options.ttl !== undefined) {
    throw new InvalidArgumentError('give either ttl or keepTtl, not both');
  }
}

/** Sets flags and their fields; returns the timeout. */
export function applyWriteOptions(write: PromisedWrite, options: AnyWriteOptions): number | undefined {
  checkWriteOptions(options, write.op);
  checkSignal(options.signal);
  if (options.keepTtl === true && write.op === Op.put) write.flags |= Flag.keepTtl;
  for (const set of setters) set(write, options);
  if (options.ttl !== undefined) {
    write.flags |= Flag.ttl;
    write.ttl = wholeNumber(options.ttl, 'ttl', 1);
  }
  if (options.initialTtl !== undefined) {
    write.flags |= Flag.ttl | Flag.initialTtl;
    write.ttl = initialTtlOf(options);
  }
  if (hasBounds(options)) write.flags |= Flag.bounds;
  return timeoutOf(options);
}
