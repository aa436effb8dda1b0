import { hasJsonForm } from '../json/tree.ts';

/**
 * Encodes the values of fields as parts of keys, which sort as the values do: null, false, true, numbers, and text by
 * code point. This is a stored format.
 */

/** Ends each part. It sorts before every character that a part can contain. */
export const PART_END = '#';
/** Sorts between `PART_END` and those characters. */
export const AFTER_PART = '$';
export const NULL_PART: string = `-${PART_END}`;

const NUMBER = /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d{1,3}))?$/i;
/** Up to this many digits, one letter gives the length of a number. */
const SHORT_DIGITS = 25;
const DIGITS_MAX = 999;
const ESCAPED = /[\0-%/{-\x7f]/g; // oxlint-disable-line no-control-regex

/** A slash is doubled, so that no text can spell a reserved prefix such as `flotilla/lock/`. */
function escapeCharacter(character: string): string {
  if (character === '/') return '//';
  const hex = character.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0');
  return (character <= '%' ? '%' : '~') + hex;
}

function escapeText(text: string): string {
  return text.replace(ESCAPED, escapeCharacter);
}

/** A tag needs no order, so an operator can type nearly every value as it is. */
export function escapeTag(text: string): string {
  return text.replace(/[/{}~]/g, escapeCharacter);
}

function unescapeCharacter(escaped: string): string {
  return escaped === '//' ? '/' : String.fromCharCode(Number.parseInt(escaped.slice(1), 16));
}

export function unescapeTag(tag: string): string {
  return tag.replace(/\/\/|~[\dA-F]{2}/g, unescapeCharacter);
}

function complement(digits: string): string {
  return digits.replace(/\d/g, (digit) => String(9 - Number(digit)));
}

/** Returns the decimal text of a number, also of one that JavaScript would round. */
export function numberText(value: unknown): string | undefined {
  const isNumber = Number.isFinite(value) || typeof value === 'bigint';
  return isNumber
    ? String(value)
    : JSON.isRawJSON(value) && NUMBER.test(value.rawJSON)
      ? value.rawJSON
      : undefined;
}

function wholePart(digits: string): string {
  const { length } = digits;
  return (
    (length <= SHORT_DIGITS ? String.fromCharCode(96 + length) : `z${String(length).padStart(3, '0')}`) +
    digits
  );
}

function encodeNumber(text: string): string | undefined {
  const [, sign, before = '', after = '', exponent = 0] = NUMBER.exec(text) as RegExpExecArray;
  const point = before.length + Number(exponent);
  const digits = '0'.repeat(Math.max(0, -point)) + (before + after).padEnd(point, '0');
  const whole = digits.slice(0, Math.max(0, point)).replace(/^0+/, '') || '0';
  const fraction = digits.slice(Math.max(0, point)).replace(/0+$/, '');
  if (whole.length > DIGITS_MAX) return undefined;
  const magnitude = wholePart(whole) + (fraction && `.${fraction}`);
  if (sign === '' || magnitude === 'a0') return magnitude;
  // The letters Z to A mirror a to z. The last character puts -1 after -1.5.
  return `${String.fromCharCode(187 - magnitude.charCodeAt(0))}${complement(magnitude.slice(1))}~`;
}

/** Returns undefined for a value that cannot be part of a key. An absent field counts as null, and a date as its JSON text. */
export function encodePart(value: unknown): string | undefined {
  if (typeof value === 'string') return value.isWellFormed() ? `~${escapeText(value)}${PART_END}` : undefined;
  if (value === null || value === undefined) return NULL_PART;
  if (Number.isSafeInteger(value) && (value as number) >= 0) return wholePart(String(value)) + PART_END;
  if (typeof value === 'boolean') return Number(value) + PART_END;
  if (hasJsonForm(value)) return encodePart(value.toJSON() ?? {});
  const text = numberText(value);
  const number = text && encodeNumber(text);
  return number && number + PART_END;
}

/** Returns bounds of all parts that have the type of this one, which is not null. */
export function boundsOfType(part: string): readonly [from: string, to: string] {
  return part >= '~' ? ['~', '\x7f'] : part >= 'A' ? ['A', 'z~'] : ['0', '2'];
}

function decodePart(part: string): unknown {
  if (part.startsWith('~')) return part.slice(1).replace(/\/\/|[%~][\dA-F]{2}/g, unescapeCharacter);
  const digits = part.slice(/^[Az]/.test(part) ? 4 : 1);
  const text = part < 'a' ? `-${complement(digits.slice(0, -1))}` : digits;
  const number = Number(text);
  return /^-?\d+$/.test(text) && encodePart(number) !== part + PART_END ? JSON.rawJSON(text) : number;
}

/** Decodes parts that are text or numbers. */
export function decodeParts(parts: string): unknown[] {
  return parts.split(PART_END).slice(0, -1).map(decodePart);
}
