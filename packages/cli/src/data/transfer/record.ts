import { type Child, childrenOf, shellWord } from '@flotilla/base';
import type { SavedRecord } from '@flotilla/client';
import { parseDuration } from '@flotilla/server/texts';
import { limits } from '@flotilla/wire';
import { CommandFailure } from '../../framework/failure.ts';
import { parseOption } from '../../framework/globals.ts';
import { bytesOfHex, bytesOfText, jsonField } from '../../framework/text/bytes.ts';
import type { TimeZone } from './time-zone.ts';
import { isNoTime, parseTimestamp } from './timestamp.ts';

/** The fields of a record in `load` and `dump`, whatever the file format. */

const NAMES_SHOWN_MAX = 10;
const WRAPPERS_MAX = 3;
const SETTINGS = ['ttl', 'expiresAt', 'ifAbsent'];

export interface LoadRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** Milliseconds from the write. */
  readonly ttl?: number;
  /** Milliseconds since the Unix epoch. */
  readonly expiresAt?: number;
  readonly ifAbsent?: true;
}

export interface FieldOptions {
  readonly keyField: string;
  readonly valueField: string;
  /** The value is the whole record as JSON, instead of one field. */
  readonly isWholeRecord?: boolean;
  readonly ignoredFields: readonly string[];
  /** Joins the parts of a key that is a JSON array. */
  readonly keySeparator?: string | undefined;
  /** The zone of times that name none. */
  readonly timeZone?: TimeZone | undefined;
  /** May be called repeatedly with the same message. */
  readonly warn: (message: string) => void;
}

export type Fields = Readonly<Record<string, unknown>>;

export function knownFields({ keyField, valueField }: FieldOptions): string[] {
  return [keyField, valueField, 'keyHex', 'valueHex', ...SETTINGS];
}

/** Quotes text from the input for a message. */
export function quoted(value: unknown): string {
  const text = JSON.stringify(value);
  return text.length > 80 ? `${text.slice(0, 80)}…` : text;
}

/** Starts the only kind of warning that a file can cause with any number of different texts. */
export const IGNORED_FIELD = 'the field';

/** Normalizes a field name, so that case and word separators do not matter. */
export function fold(name: string): string {
  return name.toLowerCase().replace(/[\s_-]/g, '');
}

const SETTING_ALIASES: ReadonlyMap<string, string> = new Map([
  ...SETTINGS.map((name) => [fold(name), name] as const),
  ...['ttlms', 'timetolive', 'expiresin'].map((name) => [name, 'ttl'] as const),
  ...['expireat', 'expires', 'expiry', 'expiration'].map((name) => [name, 'expiresAt'] as const),
  ['ifnotexists', 'ifAbsent'],
]);

export function warnOfUnknownFields(fields: Fields, known: readonly string[], options: FieldOptions): void {
  for (const name of Object.keys(fields)) {
    if (known.includes(name) || options.ignoredFields.includes(name)) continue;
    // Only a suggestion: an existing file may use the name for its own purposes, and its keys must not start to expire.
    const meant = SETTING_ALIASES.get(fold(name));
    const advice =
      meant !== undefined && known.includes(meant) ? `: to apply it, rename it to "${meant}"` : '';
    options.warn(`${IGNORED_FIELD} ${quoted(name)} is ignored${advice}`);
  }
}

export function checkSizes(key: Uint8Array, value: Uint8Array): void {
  checkSize('key', key.length, limits.keyBytes);
  if (key.length === 0) throw new CommandFailure('the key is empty: a key has at least one byte');
  checkSize('value', value.length, limits.valueBytes);
}

function checkSize(what: string, bytes: number, max: number): void {
  if (bytes > max) throw new CommandFailure(`the ${what} has ${bytes} bytes: the limit is ${max}`);
}

/** Returns the JSON text of a field that is not a string. */
type SourceOf = (name: string) => string;

function bytesOf(
  what: 'key' | 'value',
  fields: Fields,
  options: FieldOptions,
  sourceOf: SourceOf,
): Uint8Array {
  const name = what === 'key' ? options.keyField : options.valueField;
  const given = Object.hasOwn(fields, name) ? fields[name] : undefined;
  const hex = what === 'key' ? fields.keyHex : fields.valueHex;
  // A table may have both columns, and fill one of them in each row.
  if ((given === '' || given === null) && typeof hex === 'string' && hex !== '') {
    return bytesOfHex(hex, `"${what}Hex"`);
  }
  if (typeof given === 'string') return bytesOfText(given, `the ${what}`);
  if (given === undefined) {
    if (typeof hex === 'string') return bytesOfHex(hex, `"${what}Hex"`);
    throw missingField(what, name, fields);
  }
  if (what === 'key') return bytesOfText(keyText(name, given, sourceOf(name), options), 'the key');
  if (given === null) options.warn('a null value is stored as the text "null"; it does not delete its key');
  return bytesOfText(sourceOf(name), 'the value');
}

/** Converts a key that is not a string. Numbers stay as they are written in `source`. */
function keyText(name: string, given: unknown, source: string, { keySeparator }: FieldOptions): string {
  if (typeof given === 'number') return source;
  if (!Array.isArray(given))
    throw new CommandFailure(`"${name}" is ${quoted(given)}: use a string or a number`);
  if (keySeparator === undefined)
    throw new CommandFailure(`"${name}" is a list: to join its parts, use an option like --key-separator /`);
  const parts = childrenOf(source).map(({ text }, at) => {
    const part: unknown = given[at];
    if (typeof part !== 'object') return typeof part === 'string' ? part : text;
    throw new CommandFailure(`a part of "${name}" is ${quoted(part)}: use strings, numbers or booleans`);
  });
  return parts.join(keySeparator);
}

/**
 * Builds a record from a whole row. The value is a JSON object of `members`. All of them are data, whatever their
 * names.
 */
export function wholeRecordOf(
  fields: Fields,
  members: readonly Child[],
  options: FieldOptions,
  sourceOf: SourceOf,
): LoadRecord {
  const key = bytesOf('key', fields, options, sourceOf);
  const kept = members.filter(({ name = '' }) => !options.ignoredFields.includes(name));
  const json = `{${kept.map(({ name, text }) => `${JSON.stringify(name)}:${text}`).join(',')}}`;
  const value = bytesOfText(json, 'the value');
  checkSizes(key, value);
  for (const name of SETTINGS) {
    if (fields[name] !== undefined && name !== options.keyField && !options.ignoredFields.includes(name))
      options.warn(`"${name}" has no effect, because whole records are stored as values`);
  }
  return { key, value };
}

export function recordOf(fields: Fields, options: FieldOptions, sourceOf: SourceOf): LoadRecord {
  const key = bytesOf('key', fields, options, sourceOf);
  const value = bytesOf('value', fields, options, sourceOf);
  checkSizes(key, value);
  // Fast path: the key and the value came from the only two fields.
  if (Object.keys(fields).length === 2 && options.keyField !== options.valueField) return { key, value };
  warnOfUnknownFields(fields, knownFields(options), options);
  const setting = (name: string): unknown => {
    const isData = name === options.keyField || name === options.valueField;
    const given = isData || options.ignoredFields.includes(name) ? undefined : fields[name];
    return (typeof given === 'string' ? given.trim() || undefined : given) ?? undefined;
  };
  const ttl = ttlOf(setting('ttl'), options);
  const expiresAt = expiryOf(setting('expiresAt'), options);
  return {
    key,
    value,
    ...(ttl === undefined ? {} : { ttl }),
    ...(expiresAt === undefined ? {} : { expiresAt }),
    ...(ifAbsentOf(setting('ifAbsent')) ? { ifAbsent: true } : {}),
  };
}

/** Returns the jq path of a list of objects with the field `name`, at most `depth` objects deep. */
function listPath(value: unknown, name: string, depth: number): string | undefined {
  if (Array.isArray(value)) return Object.hasOwn(Object(value[0]), name) ? '' : undefined;
  if (depth === 0 || typeof value !== 'object' || value === null) return undefined;
  for (const [member, inner] of Object.entries(value)) {
    const path = listPath(inner, name, depth - 1);
    if (path !== undefined) return `.${/^[a-z_]\w*$/i.test(member) ? member : JSON.stringify(member)}${path}`;
  }
  return undefined;
}

function missingField(what: string, name: string, fields: Fields): CommandFailure {
  const names = Object.keys(fields).slice(0, NAMES_SHOWN_MAX).map(quoted).join(', ');
  const list = listPath(fields, name, WRAPPERS_MAX);
  const whole = what === 'value' ? ', --whole-record stores all fields as the value' : '';
  return new CommandFailure(
    `"${name}" is missing: expected {"key": "…", "value": …}, found ${names || 'no fields'}. ` +
      (Array.isArray(fields.kvs)
        ? 'For etcdctl output, use --format etcd'
        : list !== undefined
          ? `To load the list inside, use: jq ${shellWord(list)} FILE | flotilla load -`
          : `--${what}-field selects another field${whole}, and --format map stores each field under its name`),
  );
}

/** Rewrites a whole number from a spreadsheet or data frame, like 3.6E+06 or 5000.0. Returns other text unchanged. */
function plainInteger(text: string): string {
  // A comma without an exponent may separate thousands.
  const match = /^(-?\d+)(?:(?:\.|,(?=\d+e))(\d+))?(?:e\+?(\d{1,2}))?$/i.exec(text);
  if (match === null) return text;
  const [, whole, fraction = '', exponent = '0'] = match;
  const places = Number(exponent);
  // 5.000 is five thousand in many locales.
  const isGrouped = match[3] === undefined && fraction.length === 3;
  if (isGrouped || /[1-9]/.test(fraction.slice(places))) return text;
  return BigInt(whole + fraction.slice(0, places).padEnd(places, '0')).toString();
}

function ttlOf(given: unknown, { warn }: FieldOptions): number | undefined {
  if (given === undefined) return undefined;
  const text = plainInteger(typeof given === 'string' ? given : JSON.stringify(given));
  // Exports from other stores use these for a key without an expiry.
  if (text === '0' || text === '-1') return undefined;
  const hasUnit = !/^-?\d[\d.,]*(e[+-]?\d+)?$/i.test(text);
  const ms = hasUnit ? parseOption('"ttl"', () => parseDuration(text)) : Number(text);
  if (!Number.isSafeInteger(ms) || ms < 1 || !(hasUnit || /^\d+$/.test(text))) {
    throw new CommandFailure(`"ttl" is ${quoted(given)}: use a whole number of milliseconds, at least 1`);
  }
  if (!hasUnit) warn('a "ttl" without a unit is read as milliseconds; for seconds, write "30s"');
  return ms;
}

function expiryOf(given: unknown, { timeZone, warn }: FieldOptions): number | undefined {
  if (given === undefined) return undefined;
  const written = typeof given === 'string' ? given : JSON.stringify(given);
  // With fewer digits, a spreadsheet has rounded the time.
  const text = /^\d[.,]\d{9,}e/i.test(written) ? plainInteger(written) : written;
  if (isNoTime(text)) return undefined;
  const ms = parseTimestamp(text, timeZone);
  if (!Number.isNaN(ms)) return ms;
  const lacksZone = !Number.isNaN(parseTimestamp(text, (localMs) => localMs));
  // Not an error, because existing files may use this name for their own purposes.
  warn(
    lacksZone
      ? '"expiresAt" is ignored where it has no zone, so those keys will not expire at that time: name the zone, like --time-zone UTC'
      : '"expiresAt" is ignored where it is neither Unix time nor a time like 2030-01-31T12:00:00Z, so those keys will not expire at that time',
  );
  return undefined;
}

function ifAbsentOf(given: unknown): boolean {
  const text = typeof given === 'string' ? given : JSON.stringify(given ?? false);
  if (/^(true|yes|1)$/i.test(text)) return true;
  if (/^(false|no|0)$/i.test(text)) return false;
  throw new CommandFailure(`"ifAbsent" is ${quoted(given)}: use true or false`);
}

/** The last time that has a four-digit year. */
const EXPIRY_MS_MAX = Date.UTC(9999, 11, 31);

/** Returns a line of `dump`. The expiry is absolute, so that the time until the load counts against it. */
export function dumpFields({ key, value, expiresAt }: SavedRecord): Fields {
  const fields = { ...jsonField('key', key), ...jsonField('value', value) };
  if (expiresAt === 0) return fields;
  return { ...fields, expiresAt: new Date(Math.min(expiresAt, EXPIRY_MS_MAX)).toISOString() };
}
