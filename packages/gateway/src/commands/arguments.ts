import { limits } from '../limits.ts';
import { ReplyError } from '../resp/reply.ts';

/** Parsers of arguments, with the error messages of Redis. */

export function syntaxError(): ReplyError {
  return new ReplyError('ERR syntax error');
}

export function arityError(name: string): ReplyError {
  return new ReplyError(`ERR wrong number of arguments for '${name}' command`);
}

export function disabledError(name: string): ReplyError {
  return new ReplyError(`ERR the command '${name}' is disabled on this gateway by --disable-commands`);
}

export function hasArity(arity: number, words: number): boolean {
  return arity < 0 ? words >= -arity : words === arity;
}

/** Shortens input that a message repeats. */
export function excerpt(text: string): string {
  return text.slice(0, 128);
}

export function isInt64(number: bigint): boolean {
  return BigInt.asIntN(64, number) === number;
}

export function int64(text: string): bigint {
  const number = /^(0|-?[1-9]\d{0,18})$/.test(text) ? BigInt(text) : undefined;
  if (number !== undefined && isInt64(number)) return number;
  throw new ReplyError('ERR value is not an integer or out of range');
}

export function databaseIndex(text: string): number {
  const index = Number(int64(text));
  if (index >= 0 && index < limits.databases) return index;
  throw new ReplyError('ERR DB index is out of range');
}

export type TimeUnit = 'ex' | 'px' | 'exat' | 'pxat';

/** The end of the year 9999. Later times are reduced to it, so that they are safe integers. */
const LATEST_MS = 253_402_300_799_000;

function invalidTime(name: string): ReplyError {
  return new ReplyError(`ERR invalid expire time in '${name}' command`);
}

/** Returns a Unix time in ms. */
export function expiryTime(name: string, unit: TimeUnit, text: string, now: number): number {
  const ms = int64(text) * (unit.startsWith('ex') ? 1000n : 1n);
  const time = unit.endsWith('at') ? ms : ms + BigInt(now);
  if (!isInt64(ms) || !isInt64(time)) throw invalidTime(name);
  return Math.min(Number(time), LATEST_MS);
}

/** Returns `time` if the option gave it as a Unix time, which the cluster then keeps exactly. */
export function exactTime(option: string | undefined, time: number | undefined): number | undefined {
  return option === 'exat' || option === 'pxat' ? time : undefined;
}

export function positiveExpiryTime(name: string, unit: TimeUnit, text: string, now: number): number {
  if (int64(text) <= 0n) throw invalidTime(name);
  return expiryTime(name, unit, text, now);
}
