import { quote } from '@flotilla/base';
import type { Scope } from '../calls/scope.ts';
import { InvalidValueError, UnsupportedError } from '../errors.ts';
import { parseExactly } from '../json/numbers.ts';
import type { Bytes, KeyRecord } from '../values.ts';

/** The stored form of a queue (docs/internals/formats.md). Keys are relative to the queue's prefix. */

const VERSION = 1;
const TIME_DIGITS = 15;
const TIMER_KEY = /^t\/(\d{15})\/(.+)$/s;

export const PAYLOADS = 'j/';
export const TIMERS = 't/';
/** The first key after all timers. */
export const TIMERS_END = 't0';
export const RUNNING = 'r/';
export const FAILURES = 'failed/';
/** A pointer holds the time of a job's timer, so that the timer can be found by the ID. */
export const POINTERS = 'w/';
export const SCHEDULES = 's/';

export function prefixOf(name: string): string {
  return `queue/{${name}}/`;
}

/** Without an ID, returns the lower bound of the timers of that time. */
export function timerKey(at: number, id = ''): string {
  return `${TIMERS}${String(at).padStart(TIME_DIGITS, '0')}/${id}`;
}

export function parseTimerKey(key: string): { readonly at: number; readonly id: string } | undefined {
  const match = TIMER_KEY.exec(key);
  return match === null ? undefined : { at: Number(match[1]), id: match[2] as string };
}

export interface Payload {
  readonly attempts: number;
  readonly backoff: number;
  readonly data: unknown;
}

export interface TimerState {
  /** The attempts that have started. */
  readonly attempt: number;
  /** Set by a claim. The timer's time is then the end of the claim. */
  readonly running?: true | undefined;
  readonly error?: string | undefined;
  /** How often in a row the job was put back because its payload was missing or too new. */
  readonly postponed?: number | undefined;
  /** How many claims in a row had expired before this one. */
  readonly crashes?: number | undefined;
  /** Set while other jobs may run in the worker that has the claim. */
  readonly shared?: true | undefined;
  /** The time of the claim. */
  readonly startedAt?: number | undefined;
  /** The process that has the claim. */
  readonly worker?: string | undefined;
}

export interface Failure {
  readonly attempt: number;
  readonly at: number;
  readonly error: string;
}

interface RuleStart {
  /** An interval or a cron expression. */
  readonly rule: string;
  /** The occurrences of the rule after this time are added. */
  readonly since: number;
}

export interface ScheduleLease {
  /** The time of the current declaration. */
  readonly declared: number;
  /** When one of its processes will write the record again. */
  readonly until: number;
}

/** Version 0.8.0 ignores the optional fields, and drops them when it writes the record. */
export interface ScheduleRecord extends RuleStart {
  /** The last occurrence that was added, or 0. */
  readonly at: number;
  /** The offset of the rule's zone at that occurrence, in ms, by the zone data of the process that added it. */
  readonly offset?: number | undefined;
  /** Identifies the payload of the jobs. */
  readonly digest?: string | undefined;
  /** The rules that were replaced, the latest first. */
  readonly former?: readonly RuleStart[] | undefined;
  /** Set once a declaration has replaced another. */
  readonly lease?: ScheduleLease | undefined;
  /** When the schedule was last removed. A process notices a removal by it, even if the name was declared again since. */
  readonly removedAt?: number | undefined;
}

/** A timer with its exact key and value, which a transition checks. */
export interface Timer {
  readonly id: string;
  readonly at: number;
  readonly key: Bytes;
  readonly value: Bytes;
  readonly state: TimerState;
}

export function encode(fields: Failure | ScheduleRecord | { readonly at: number }): string {
  return JSON.stringify({ v: VERSION, ...fields });
}

export function encodePayload(attempts: number, backoff: number, json: string): string {
  return `{"v":${VERSION},"attempts":${attempts},"backoff":${backoff},"data":${json}}`;
}

/** The random token makes the value differ from that of every other timer, also after a restore or the reuse of an ID. */
export function newTimer(
  { core }: Scope,
  id: string,
  at: number,
  state: TimerState,
): Timer & { value: string } {
  const value = JSON.stringify({ v: VERSION, token: core.requestId(), ...state });
  return { id, at, key: timerKey(at, id), value, state };
}

/** Why a record cannot be used: it has a newer version, or is not a record of a queue. */
export type Unreadable = UnsupportedError | InvalidValueError;

export function isUnreadable(decoded: unknown): decoded is Unreadable {
  return decoded instanceof UnsupportedError || decoded instanceof InvalidValueError;
}

type Fields = Readonly<Record<string, unknown>>;

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function invalid({ keys }: Scope, { key, version }: KeyRecord): InvalidValueError {
  const message = 'it is not a record of a queue';
  const text = `the stored value of ${quote(keys.describe(key))} is invalid (${message}): remove the job, or delete the key`;
  return new InvalidValueError(text, key, version, [{ path: [], message }]);
}

function decode<T>(scope: Scope, record: KeyRecord, isValid: (fields: Fields) => boolean): T | Unreadable {
  let fields: Fields;
  try {
    // Only a job's data keeps the spelling of its numbers.
    fields = { ...Object(parseExactly(record.text())) };
    for (const [name, value] of Object.entries(fields))
      if (name !== 'data' && JSON.isRawJSON(value)) Reflect.set(fields, name, Number(value.rawJSON));
  } catch {
    return invalid(scope, record);
  }
  if (fields.v === VERSION && isValid(fields)) return fields as T;
  if (!isCount(fields.v) || (fields.v as number) <= VERSION) return invalid(scope, record);
  const key = scope.keys.describe(record.key);
  return new UnsupportedError(
    `${quote(key)} has version ${fields.v} of the queue layout, and this client supports version ${VERSION}: upgrade the client`,
    { details: { key } },
  );
}

export function decodePayload(scope: Scope, record: KeyRecord): Payload | Unreadable {
  return decode(scope, record, (it) => isCount(it.attempts) && isCount(it.backoff) && 'data' in it);
}

/** Decodes the value of a timer, or its copy in the record of a running job. */
export function decodeState(scope: Scope, record: KeyRecord): TimerState | Unreadable {
  return decode(
    scope,
    record,
    ({ attempt, postponed = 0, crashes = 0, startedAt = 0, error = '', worker = '' }) =>
      [attempt, postponed, crashes, startedAt].every(isCount) &&
      typeof error === 'string' &&
      typeof worker === 'string',
  );
}

export function decodeTimer(scope: Scope, record: KeyRecord): Timer | Unreadable {
  const state = decodeState(scope, record);
  if (isUnreadable(state)) return state;
  const name = parseTimerKey(record.key);
  return name ? { ...name, key: record.keyBytes, value: record.value, state } : invalid(scope, record);
}

export function decodeFailure(scope: Scope, record: KeyRecord): Failure | Unreadable {
  return decode(scope, record, (it) => isCount(it.attempt) && isCount(it.at) && typeof it.error === 'string');
}

function isTime(value: unknown): boolean {
  return isCount(value) && (value as number) < 10 ** TIME_DIGITS;
}

function isRuleStart(value: unknown): boolean {
  const { rule, since }: Fields = Object(value);
  return typeof rule === 'string' && isTime(since);
}

export function decodeSchedule(scope: Scope, record: KeyRecord): ScheduleRecord | Unreadable {
  return decode(scope, record, (fields) => {
    const { at, offset = 0, removedAt = 0, former = [], lease = { declared: 0, until: 0 } } = fields;
    const { declared, until }: Fields = Object(lease);
    return (
      [at, removedAt, declared, until].every(isTime) &&
      Number.isSafeInteger(offset) &&
      Array.isArray(former) &&
      [fields, ...former].every(isRuleStart)
    );
  });
}

export function decodePointer(scope: Scope, record: KeyRecord): { readonly at: number } | Unreadable {
  return decode(scope, record, ({ at }) => isTime(at));
}
