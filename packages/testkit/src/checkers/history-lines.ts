import { parseStrictJson, type UsageError } from '@flotilla/base';
import { fieldsOf, flagOf, InputError, integerOf, listOf, numberOf, oneOf, textOf } from '../input.ts';
import type { Call, Condition, Operation, Outcome, ScanObservation } from './history.ts';
import type { ListTransaction } from './transactions/history.ts';
import { TransactionReader } from './transactions/reader.ts';

/**
 * The JSON Lines history format, with one operation per line, as recorded by a client program:
 *
 *   {"client":"a","call":"put","key":"k","value":"1","invoked":10,"responded":12.5,"outcome":"ok","version":3}
 *   {"client":"b","call":"get","key":"k","invoked":11,"responded":13,"outcome":"ok","result":"1","version":3}
 *   {"client":"b","call":"increment","key":"n","delta":2,"invoked":14,"outcome":"unknown"}
 *   {"client":"c","call":"scan","prefix":"k","invoked":15,"responded":16,"outcome":"ok","records":[…]}
 *
 * Times are milliseconds on a single clock. An invocation sorts before a response with the same time, so the
 * two operations count as concurrent. A history may instead consist of transactions; see `TransactionReader`.
 */

/** A parsed operation. Positions are assigned once all timestamps have been read. */
type Draft<T> = { -readonly [Field in keyof T]: T[Field] };

export interface RecordedHistory {
  readonly operations: readonly Operation[];
  readonly scans: readonly ScanObservation[];
  /** Present only in a history of transactions, which has no operations or scans. */
  readonly transactions?: readonly ListTransaction[];
}

const calls = ['get', 'put', 'append', 'increment', 'delete', 'scan'] as const;
const outcomes = ['ok', 'conflict', 'not-applied', 'unknown'] as const;
const common = ['client', 'call', 'invoked', 'responded', 'outcome'];
const conditions = ['ifAbsent', 'ifPresent', 'ifVersion', 'ifValue'];
const arguments_: Readonly<Record<(typeof calls)[number], readonly string[]>> = {
  get: ['key', 'result', 'version'],
  put: ['key', 'value', 'version', ...conditions],
  append: ['key', 'value', 'version', ...conditions],
  increment: ['key', 'delta', 'result', 'version', ...conditions],
  delete: ['key', 'version', ...conditions],
  scan: ['prefix', 'records', 'limited'],
};

/** Bounds the memory that a check needs. */
const LINES_MAX = 5_000_000;

/** Parses a history line by line. Throws {@link InputError}, without the line number. */
export class HistoryReader {
  readonly #operations: Draft<Operation>[] = [];
  readonly #scans: Draft<ScanObservation>[] = [];
  readonly #transactions = new TransactionReader();
  #lineNumber = 0;
  #first: { readonly line: number; readonly isTransaction: boolean } | undefined;

  /** Pass blank lines too, so that reports have the right line numbers. */
  line(text: string): void {
    this.#lineNumber++;
    if (text.trim() === '') return;
    if (this.#operations.length + this.#scans.length >= LINES_MAX)
      throw new InputError(
        '',
        `a history has at most ${LINES_MAX} operations: split it at a point with no pending operations`,
      );
    let value: unknown;
    try {
      value = parseStrictJson(text);
    } catch (error) {
      throw new InputError('', String((error as UsageError).details.why));
    }
    const verb = oneOf(fieldsOf(value, '').call, 'call', [...calls, 'transaction'] as const);
    this.#checkKind(verb === 'transaction');
    if (verb === 'transaction') {
      this.#transactions.add(value, this.#lineNumber);
      return;
    }
    const fields = fieldsOf(value, '', [...common, ...arguments_[verb]]);
    const invokedMs = numberOf(fields.invoked, 'invoked');
    const kind = oneOf(fields.outcome, 'outcome', outcomes);
    // An operation with an unknown outcome may take effect after the caller gave up, so ignore that time.
    const respondedMs = kind === 'unknown' ? undefined : numberOf(fields.responded, 'responded', invokedMs);
    const client = textOf(fields.client, 'client');
    const times = { invokedAt: 0, invokedMs, ...(respondedMs === undefined ? {} : { respondedMs }) };
    if (verb === 'scan') {
      const observed = scanOf(fields);
      if (kind === 'ok') this.#scans.push({ client, ...observed, ...times, respondedAt: 0 });
      return;
    }
    const call = callOf(verb, fields);
    const outcome = outcomeOf(kind, call, fields);
    const key = textOf(fields.key, 'key');
    this.#operations.push({ client, key, call, outcome, ...times, respondedAt: undefined });
  }

  /**
   * Rejects a history that mixes single calls and transactions. Checking the two kinds separately would miss every
   * anomaly between them.
   */
  #checkKind(isTransaction: boolean): void {
    this.#first ??= { line: this.#lineNumber, isTransaction };
    if (this.#first.isTransaction === isTransaction) return;
    const kind = isTransaction ? 'a single call' : 'a transaction';
    throw new InputError(
      'call',
      `line ${this.#first.line} is ${kind}, and a history cannot have both kinds: record each single call as a transaction with one step`,
    );
  }

  /** Returns the history, with all invocations and responses in a total order. */
  end(): RecordedHistory {
    const { transactions } = this.#transactions;
    if (transactions.length > 0) return { operations: [], scans: [], transactions };
    const drafts: Draft<Operation | ScanObservation>[] = [...this.#operations, ...this.#scans];
    const moments = drafts.flatMap((draft) => {
      const { invokedMs = 0, respondedMs } = draft;
      const call = { draft, ms: invokedMs, isAnswer: false };
      return respondedMs === undefined ? [call] : [call, { draft, ms: respondedMs, isAnswer: true }];
    });
    moments.sort((left, right) => left.ms - right.ms || Number(left.isAnswer) - Number(right.isAnswer));
    let position = 0;
    for (const { draft, isAnswer } of moments) {
      position++;
      if (isAnswer) draft.respondedAt = position;
      else draft.invokedAt = position;
    }
    return { operations: this.#operations, scans: this.#scans };
  }
}

function callOf(verb: Call['kind'], fields: Readonly<Record<string, unknown>>): Call {
  const condition = conditionOf(fields);
  const guarded = condition === undefined ? {} : { condition };
  switch (verb) {
    case 'get':
      return { kind: verb };
    case 'put':
    case 'append':
      return { kind: verb, value: textOf(fields.value, 'value'), ...guarded };
    case 'increment':
      return { kind: verb, delta: integerOf(fields.delta, 'delta', Number.MIN_SAFE_INTEGER), ...guarded };
    case 'delete':
      return { kind: verb, ...guarded };
  }
}

function conditionOf(fields: Readonly<Record<string, unknown>>): Condition | undefined {
  const given = conditions.filter((name) => fields[name] !== undefined);
  const [name, other] = given;
  if (other !== undefined)
    throw new InputError(other, `only one condition is allowed, and this operation already has ${name}`);
  const isTrue = (at: string): void => {
    if (!flagOf(fields[at], at)) throw new InputError(at, 'must be true or omitted');
  };
  switch (name) {
    case undefined:
      return undefined;
    case 'ifAbsent':
      isTrue(name);
      return { kind: 'absent' };
    case 'ifPresent':
      isTrue(name);
      return { kind: 'present' };
    case 'ifVersion':
      return { kind: 'version', version: integerOf(fields.ifVersion, name, 0) };
    default:
      return { kind: 'value', value: textOf(fields.ifValue, 'ifValue') };
  }
}

function outcomeOf(
  kind: (typeof outcomes)[number],
  call: Call,
  fields: Readonly<Record<string, unknown>>,
): Outcome {
  const version = fields.version === undefined ? {} : { version: integerOf(fields.version, 'version', 0) };
  if (kind === 'conflict') {
    if (call.kind === 'get' || call.condition === undefined)
      throw new InputError('outcome', 'only an operation with a condition can end in a conflict');
    return { kind, ...version };
  }
  if (kind !== 'ok') return { kind };
  if (call.kind === 'get') {
    if (fields.result === null) return { kind: 'absent' };
    if (fields.result === undefined)
      throw new InputError('result', 'required for a read; use null for an absent key');
    return { kind: 'found', value: textOf(fields.result, 'result'), ...version };
  }
  if (fields.result === undefined) return { kind, ...version };
  return { kind, ...version, value: String(integerOf(fields.result, 'result', Number.MIN_SAFE_INTEGER)) };
}

function scanOf(
  fields: Readonly<Record<string, unknown>>,
): Pick<ScanObservation, 'prefix' | 'records' | 'limited'> {
  const records = listOf(fields.records ?? [], 'records').map((each, at) => {
    const place = `records[${at}]`;
    const { key, value, version } = fieldsOf(each, place, ['key', 'value', 'version']);
    return {
      key: textOf(key, `${place}.key`),
      value: textOf(value, `${place}.value`),
      ...(version === undefined ? {} : { version: integerOf(version, `${place}.version`, 0) }),
    };
  });
  return {
    prefix: textOf(fields.prefix, 'prefix'),
    records,
    limited: fields.limited === undefined ? false : flagOf(fields.limited, 'limited'),
  };
}

/** Formats an operation for {@link HistoryReader}. Uses positions if it has no timestamps. */
export function operationLine(operation: Operation): string {
  const { client, key, call, outcome, invokedAt, respondedAt } = operation;
  const { invokedMs = invokedAt, respondedMs = respondedAt } = operation;
  const { kind, ...given } = call;
  const { condition, ...arguments_ } = given as { condition?: Condition };
  const isOpen = respondedAt === undefined || outcome.kind === 'unknown';
  return JSON.stringify({
    client,
    call: kind,
    key,
    ...arguments_,
    ...conditionFields(condition),
    invoked: invokedMs,
    ...(respondedMs === undefined ? {} : { responded: respondedMs }),
    ...(isOpen ? { outcome: 'unknown' } : outcomeFields(outcome)),
  });
}

function conditionFields(condition: Condition | undefined): Readonly<Record<string, unknown>> {
  switch (condition?.kind) {
    case undefined:
      return {};
    case 'absent':
      return { ifAbsent: true };
    case 'present':
      return { ifPresent: true };
    case 'version':
      return { ifVersion: condition.version };
    case 'value':
      return { ifValue: condition.value };
  }
}

function outcomeFields(outcome: Outcome): Readonly<Record<string, unknown>> {
  const version = 'version' in outcome && outcome.version !== undefined ? { version: outcome.version } : {};
  switch (outcome.kind) {
    case 'found':
      return { outcome: 'ok', result: outcome.value, ...version };
    case 'absent':
      return { outcome: 'ok', result: null };
    case 'ok':
      return {
        outcome: 'ok',
        ...(outcome.value === undefined ? {} : { result: Number(outcome.value) }),
        ...version,
      };
    default:
      return { outcome: outcome.kind, ...version };
  }
}
