import { parseDuration } from '@flotilla/server/texts';
import { CommandFailure } from '../../framework/failure.ts';
import { parseOption } from '../../framework/globals.ts';
import { asArgument, type FieldOptions, type Fields, ignoring, shown } from './fields.ts';
import { isNoTime, parseTimestamp } from './timestamp.ts';

/** Reads when a record expires. */

export interface Lifetime {
  /** Milliseconds from the write. */
  readonly ttl?: number | undefined;
  /** Milliseconds since the Unix epoch. */
  readonly expiresAt?: number | undefined;
}

/** A TTL of 31 years or more is probably a Unix time. */
const UNIX_MS_MIN = 1e12;

/** Returns the text of a field that changes how a record is written, or undefined if it is absent or empty. */
export function settingOf(fields: Fields, name: string | undefined): string | undefined {
  const given = name !== undefined && Object.hasOwn(fields, name) ? fields[name] : null;
  if (given === null) return undefined;
  return typeof given === 'string' ? given.trim() || undefined : JSON.stringify(given);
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

function ttlOf(name: string, given: string, { ttlUnit }: FieldOptions): number | undefined {
  const text = plainInteger(given);
  // Exports from other stores use these for a key without an expiry.
  if (text === '0' || text === '-1') return undefined;
  const refuse = (advice: string): never => {
    throw new CommandFailure(`${shown(name)} is ${shown(given)}: ${advice}`);
  };
  const asTime = (): string => `If it is a Unix time, use --expires-field ${asArgument(name)}`;
  if (!/^-?\d[\d.,]*(e[+-]?\d+)?$/i.test(text)) {
    const ms = parseOption(shown(name), () => parseDuration(text));
    return Number.isSafeInteger(ms) && ms >= 1
      ? ms
      : refuse('use a whole number of milliseconds, at least 1');
  }
  if (!/^0*[1-9]\d*$/.test(text)) refuse('use a whole number, at least 1');
  if (ttlUnit === undefined) refuse(`name its unit with --ttl-unit ms or --ttl-unit s. ${asTime()}`);
  const ms = Number(text) * (ttlUnit === 's' ? 1000 : 1);
  return ms < UNIX_MS_MIN ? ms : refuse(`that is more than 31 years. ${asTime()}`);
}

function expiryOf(name: string, given: string, options: FieldOptions): number | undefined {
  const { timeZone, isLifetimeChosen } = options;
  // With fewer digits, a spreadsheet has rounded the time.
  const text = /^\d[.,]\d{9,}e/i.test(given) ? plainInteger(given) : given;
  if (isNoTime(text)) return undefined;
  const ms = parseTimestamp(text, timeZone);
  if (!Number.isNaN(ms)) return ms;
  const lacksZone = !Number.isNaN(parseTimestamp(text, (localMs) => localMs));
  const advice = lacksZone
    ? 'name its zone, like --time-zone UTC'
    : `use Unix time, or a time like 2030-01-31T12:00:00Z${isLifetimeChosen ? '' : `. If it is not an expiry, use ${ignoring([name], options)}`}`;
  throw new CommandFailure(`${shown(name)} is ${shown(given)}: ${advice}`);
}

export function lifetimeOf(fields: Fields, options: FieldOptions): Lifetime {
  const { ttlField = '', expiresField = '' } = options;
  const ttl = settingOf(fields, options.ttlField);
  const expiry = settingOf(fields, options.expiresField);
  return {
    ttl: ttl === undefined ? undefined : ttlOf(ttlField, ttl, options),
    expiresAt: expiry === undefined ? undefined : expiryOf(expiresField, expiry, options),
  };
}

/** All fields of a whole record are data, so the user must say whether one is also its lifetime. */
export function wholeLifetimeOf(fields: Fields, options: FieldOptions): Lifetime {
  if (options.isLifetimeChosen) return lifetimeOf(fields, options);
  const name = [options.ttlField, options.expiresField].find((each) => settingOf(fields, each) !== undefined);
  if (name === undefined) return {};
  throw new CommandFailure(
    `${shown(name)} may be the lifetime of the record: --expires-field ${name} reads it as a time, --ttl-field ${name} as a duration, and --permanent stores the record without an expiry`,
  );
}
