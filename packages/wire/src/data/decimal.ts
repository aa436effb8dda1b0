import { Status } from './results.ts';

/**
 * Addition of int64 values stored as decimal text. Only the canonical form is accepted and stored: `0`, or
 * digits without a leading zero, preceded by `-` if negative.
 */

const ZERO = 0x30;
const MINUS = 0x2d;
const COMMA = 0x2c;
/** Two numbers with this many digits, and their sum, are safe integers. */
const SAFE_DIGITS = 15;
const TEXT_BYTES_MAX = 20;
const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;

type Decimal = number | bigint;

function isCanonical(text: Uint8Array): boolean {
  const first = text[0] === MINUS ? 1 : 0;
  if (text.length === first || text.length > TEXT_BYTES_MAX) return false;
  if (text[first] === ZERO) return text.length === 1;
  for (let at = first; at < text.length; at++) {
    const digit = (text[at] as number) - ZERO;
    if (digit < 0 || digit > 9) return false;
  }
  return true;
}

/** Returns undefined if the text is not a canonical int64. */
function parse(text: Uint8Array): Decimal | undefined {
  if (!isCanonical(text)) return undefined;
  const isNegative = text[0] === MINUS;
  const first = isNegative ? 1 : 0;
  if (text.length - first <= SAFE_DIGITS) {
    let value = 0;
    for (let at = first; at < text.length; at++) value = value * 10 + (text[at] as number) - ZERO;
    return isNegative ? -value : value;
  }
  const value = BigInt(String.fromCharCode(...text));
  return value < INT64_MIN || value > INT64_MAX ? undefined : value;
}

function format(value: Decimal): Uint8Array {
  const digits = String(value);
  const text = new Uint8Array(digits.length);
  for (let at = 0; at < digits.length; at++) text[at] = digits.charCodeAt(at);
  return text;
}

/** Returns the sum as text, or an error status. */
export function addDecimals(
  left: Uint8Array,
  right: Uint8Array,
): Uint8Array | typeof Status.notANumber | typeof Status.overflow {
  const augend = parse(left);
  const addend = parse(right);
  if (augend === undefined || addend === undefined) return Status.notANumber;
  if (typeof augend === 'number' && typeof addend === 'number') return format(augend + addend);
  const sum = BigInt(augend) + BigInt(addend);
  return sum < INT64_MIN || sum > INT64_MAX ? Status.overflow : format(sum);
}

/** Returns the bounds of an operand `amount,min,max` whose first comma is at `first`. */
function boundsOf(operand: Uint8Array, first: number): [Decimal | undefined, Decimal | undefined] {
  const last = operand.lastIndexOf(COMMA);
  const min = last === first + 1 ? INT64_MIN : parse(operand.subarray(first + 1, last));
  const max = last === operand.length - 1 ? INT64_MAX : parse(operand.subarray(last + 1));
  return [min, max];
}

/** Like {@link addDecimals}, for an operand that is `amount` or `amount,min,max`. An empty bound is no limit. */
export function addWithin(
  left: Uint8Array,
  operand: Uint8Array,
): ReturnType<typeof addDecimals> | typeof Status.outOfRange {
  const first = operand.indexOf(COMMA);
  if (first < 0) return addDecimals(left, operand);
  const [min, max] = boundsOf(operand, first);
  if (min === undefined || max === undefined) return Status.notANumber;
  const sum = addDecimals(left, operand.subarray(0, first));
  if (typeof sum === 'number') return sum;
  const value = parse(sum) as Decimal;
  return value < min || value > max ? Status.outOfRange : sum;
}

/** Returns undefined if the text is not a canonical int64. */
export function counterValue(text: Uint8Array): bigint | undefined {
  const value = parse(text);
  return value === undefined ? undefined : BigInt(value);
}

/** A sequence of increments. It adds `delta`, and succeeds exactly if it starts at a value from `low` to `high`. */
export interface CounterChange {
  readonly delta: bigint;
  readonly low: bigint;
  readonly high: bigint;
}

/** Combines operands of {@link addWithin}. Returns undefined if one is malformed. */
export function counterChange(operands: readonly Uint8Array[]): CounterChange | undefined {
  let delta = 0n;
  let low = INT64_MIN;
  let high = INT64_MAX;
  for (const operand of operands) {
    const first = operand.indexOf(COMMA);
    const amount = counterValue(first < 0 ? operand : operand.subarray(0, first));
    const [min, max] = first < 0 ? [INT64_MIN, INT64_MAX] : boundsOf(operand, first);
    if (amount === undefined || min === undefined || max === undefined) return undefined;
    delta += amount;
    if (low + delta < min) low = BigInt(min) - delta;
    if (high + delta > max) high = BigInt(max) - delta;
  }
  return { delta, low, high };
}
