import { Flag, Op } from '@flotilla/wire';
import { InvalidArgumentError } from '../errors.ts';
import { type CallOptions, checkSignal, type PromisedWrite, timeoutOf } from '../promise-operations.ts';
import { type Bytes, valueBytes, wholeNumber } from '../values.ts';
import { checkOptions, type OptionRules } from './check.ts';
import { suggestWrite } from './rules.ts';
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

const rules: OptionRules = {
  names: ['timeout', 'signal', 'ttl', 'keepTtl', 'previous', 'ifVersion', 'ifAbsent', 'ifPresent', 'ifValue'],
  booleans: ['keepTtl', 'previous', 'ifAbsent', 'ifPresent'],
  suggest: suggestWrite,
};

const rulesByOp: Partial<Record<Op, OptionRules>> = {
  [Op.append]: { ...rules, names: [...rules.names, 'initialTtl'] },
  [Op.increment]: { ...rules, names: [...rules.names, 'initialTtl', 'min', 'max'] },
};

/** The options of any write. */
export type AnyWriteOptions = WriteOptions & UpdateOptions & IncrementBounds;

/** Rejects invalid options of a write. A misspelled or undefined condition must not turn into an unconditional write. */
export function checkWriteOptions(options: WriteOptions, op: Op = Op.put): void {
  const known = rulesByOp[op] ?? rules;
  for (const name in typeof options === 'object' && !Array.isArray(options) ? options : {}) {
    if (!known.names.includes(name)) {
      throw new InvalidArgumentError(`"${name}" is not a write option: use ${known.names.join(', ')}`);
    }
    if (name.startsWith('if') && options[name as keyof WriteOptions] === undefined) {
      const advice = name === 'ifVersion' ? '; use 0 for a key that must be absent' : '';
      throw new InvalidArgumentError(`${name} is undefined: omit it for an unconditional write${advice}`);
    }
  }
  checkOptions('a write', options, known);
  if (options.keepTtl === true && options.ttl !== undefined) {
    throw new InvalidArgumentError('give either ttl or keepTtl, not both');
  }
}

/** Sets flags and their fields; returns the timeout. */
export function applyWriteOptions(write: PromisedWrite, options: AnyWriteOptions): number | undefined {
  checkWriteOptions(options, write.op);
  checkSignal(options.signal);
  if (options.ifPresent === true) {
    write.flags |= Flag.ifPresent;
    write.expectation = 'present';
  }
  if (options.ifAbsent === true) {
    write.flags |= Flag.ifAbsent;
    write.expectation = 0;
  }
  if (options.ifValue !== undefined) {
    write.flags |= Flag.ifValue;
    write.expected = valueBytes(options.ifValue, 'an expected value');
    write.expectation = 'value';
  }
  if (options.ifVersion !== undefined) {
    write.flags |= Flag.ifVersion;
    write.version = wholeNumber(options.ifVersion, 'ifVersion', 0);
    write.expectation = write.version;
  }
  if (options.ttl !== undefined) {
    write.flags |= Flag.ttl;
    write.ttl = wholeNumber(options.ttl, 'ttl', 1);
  }
  if (options.initialTtl !== undefined) {
    write.flags |= Flag.ttl | Flag.initialTtl;
    write.ttl = initialTtlOf(options);
  }
  if (hasBounds(options)) write.flags |= Flag.bounds;
  if (options.keepTtl === true && write.op === Op.put) write.flags |= Flag.keepTtl;
  return timeoutOf(options);
}
