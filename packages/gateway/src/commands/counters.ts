import type { WorkingSet } from '../execution/working-set.ts';
import { type Reply, ReplyError } from '../resp/reply.ts';
import { int64, isInt64 } from './arguments.ts';
import { type Args, type KeyCommands, UPDATE } from './command.ts';

/** Redis prints this many decimal places of a `long double`. With a double, 0.1 + 0.2 would not be 0.3. */
const PLACES = 17;
const DECIMAL = /^([+-]?)(?=\.?\d)(\d{0,2000})(?:\.(\d{0,2000}))?(?:e([+-]?\d{1,3}))?$/i;

function add(data: WorkingSet, key: string, amount: bigint): Reply {
  const sum = int64(data.get(key) ?? '0') + amount;
  if (!isInt64(sum)) throw new ReplyError('ERR increment or decrement would overflow');
  data.set(key, String(sum));
  return sum;
}

function decrby(data: WorkingSet, [key, text]: Args): Reply {
  const amount = -int64(text);
  if (!isInt64(amount)) throw new ReplyError('ERR decrement would overflow');
  return add(data, key, amount);
}

/** Returns the number in units of the last decimal place, rounded. */
function fixedPoint(text: string): bigint {
  const match = DECIMAL.exec(text);
  if (match === null) throw new ReplyError('ERR value is not a valid float');
  const [, sign, whole = '', fraction = '', exponent = '0'] = match;
  const shift = PLACES + Number(exponent) - fraction.length;
  const scale = 10n ** BigInt(Math.abs(shift));
  const digits = BigInt(whole + fraction);
  const units = shift >= 0 ? digits * scale : (digits + scale / 2n) / scale;
  return sign === '-' ? -units : units;
}

function incrbyfloat(data: WorkingSet, [key, amount]: Args): Reply {
  const sum = fixedPoint(data.get(key) ?? '0') + fixedPoint(amount);
  const digits = String(sum < 0n ? -sum : sum).padStart(PLACES + 1, '0');
  const fraction = `.${digits.slice(-PLACES)}`.replace(/\.?0*$/, '');
  const text = `${sum < 0n ? '-' : ''}${digits.slice(0, -PLACES)}${fraction}`;
  data.set(key, text);
  return text;
}

export const counterCommands: KeyCommands = {
  incr: { arity: 2, keys: 1, access: UPDATE, apply: (data, [key]) => add(data, key, 1n) },
  decr: { arity: 2, keys: 1, access: UPDATE, apply: (data, [key]) => add(data, key, -1n) },
  incrby: { arity: 3, keys: 1, access: UPDATE, apply: (data, [key, by]) => add(data, key, int64(by)) },
  decrby: { arity: 3, keys: 1, access: UPDATE, apply: decrby },
  incrbyfloat: { arity: 3, keys: 1, access: UPDATE, apply: incrbyfloat },
};
