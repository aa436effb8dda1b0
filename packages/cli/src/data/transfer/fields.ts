import { type Child, escapeControls, quote, shellWord } from '@flotilla/base';
import { CommandFailure } from '../../framework/failure.ts';
import type { TimeZone } from './time-zone.ts';

/** Which fields of a record `load` uses, and its advice when a record has others. */

const NAMES_SHOWN_MAX = 10;
const WRAPPERS_MAX = 3;

export type Fields = Readonly<Record<string, unknown>>;

export interface FieldOptions {
  /** In JSON, a name may be a path such as `user.id`. */
  readonly keyFields: readonly string[];
  /** Joins the parts of a key that has several fields or is a JSON array. */
  readonly keySeparator?: string | undefined;
  readonly valueField: string;
  /** The value is the whole record as JSON, instead of one field. */
  readonly isWholeRecord?: boolean;
  /** Makes the key and the value of a whole record from its fields. */
  readonly rowOf?: (members: readonly Child[]) => { readonly key: Uint8Array; readonly value: Uint8Array };
  /** The value of a record whose source has none. */
  readonly defaultValue?: string | undefined;
  readonly ignoredFields: readonly string[];
  readonly ttlField?: string | undefined;
  readonly expiresField?: string | undefined;
  /** Whether the user has chosen these two fields, or that there are none. */
  readonly isLifetimeChosen?: boolean;
  /** The unit of a TTL that names none. */
  readonly ttlUnit?: 'ms' | 's' | undefined;
  /** The zone of times that name none. */
  readonly timeZone?: TimeZone | undefined;
  /** The input may be a part of an export. */
  readonly allowsPartial?: boolean;
  /** U+FFFD in an export of Redis is text, and not the trace of a lost byte. */
  readonly allowsReplacement?: boolean;
}

export function knownFields({ keyFields, valueField, ttlField, expiresField }: FieldOptions): string[] {
  return [...keyFields, valueField, 'keyHex', 'valueHex', ttlField, expiresField, 'ifAbsent'].filter(
    (name) => name !== undefined,
  );
}

/** Normalizes a field name, so that case and word separators do not matter. */
export function fold(name: string): string {
  return name.toLowerCase().replace(/[\s_-]/g, '');
}

export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Formats a name or a setting from the input for a message. */
export function shown(value: unknown): string {
  return typeof value === 'string' ? quote(value, 80) : escapeControls(JSON.stringify(value)).slice(0, 80);
}

export function asArgument(text: string): string {
  return escapeControls(shellWord(text));
}

/** Returns the flag that ignores these fields, and those that are ignored already. */
export function ignoring(names: readonly string[], { ignoredFields }: FieldOptions): string {
  return `--ignore-fields ${asArgument([...ignoredFields, ...names].join(','))}`;
}

const isRedisEntry = (entry: unknown): boolean =>
  isObject(entry) && 'value' in entry && /^(string|hash|list|z?set)$/.test(String(entry.type));

/** Returns the advice for a record that has the fields of another store's export. */
function exporterAdvice(fields: Fields): string | undefined {
  if (Array.isArray(fields.kvs)) return 'For etcdctl output, use --format etcd';
  if (isObject(fields.Item) || Array.isArray(fields.Items))
    return 'For an export of DynamoDB, use --format dynamodb';
  if (isRedisEntry(fields) || isRedisEntry(Object.values(fields)[0]))
    return 'For an export of Redis, use --format redis';
  const isConsul = ('key' in fields && 'flags' in fields) || ('Key' in fields && 'Flags' in fields);
  return isConsul ? 'For an export of Consul, use --format consul' : undefined;
}

function settingAdvice(name: string): string | undefined {
  if (/^(ttl(ms|s|seconds)?|timetolive|expiresin)$/.test(fold(name)))
    return `--ttl-field ${asArgument(name)} reads it as the TTL`;
  if (/^(expires?at|expires|expiry|expiration)$/.test(fold(name)))
    return `--expires-field ${asArgument(name)} reads it as the time of expiry`;
  return /^if(absent|notexists)$/.test(fold(name)) ? 'rename it to "ifAbsent" to apply it' : undefined;
}

/** Throws if a field that is neither known nor ignored has content. The fields of an export cannot be selected. */
export function refuseOtherFields(
  fields: Fields,
  known: readonly string[],
  options: FieldOptions,
  isExport = false,
): void {
  const others = Object.keys(fields).filter(
    (name) => !known.includes(name) && !options.ignoredFields.includes(name),
  );
  const lost = others.find((name) => fields[name] !== '' && fields[name] !== null);
  if (lost === undefined) return;
  const start = `the field ${shown(lost)} would be lost`;
  const ignore = `${ignoring(others.slice(0, NAMES_SHOWN_MAX), options)} omits it`;
  if (isExport) throw new CommandFailure(`${start}: ${ignore}`);
  const exporter = exporterAdvice(fields);
  if (exporter !== undefined) throw new CommandFailure(`${start}. ${exporter}. Otherwise, ${ignore}`);
  throw new CommandFailure(
    `${start}: ${settingAdvice(lost) ?? '--whole-record stores all fields as the value'}, and ${ignore}`,
  );
}

/** Returns the jq path of a list of objects with the field `name`, at most `depth` objects deep. */
function listPath(value: unknown, name: string, depth: number): string | undefined {
  if (Array.isArray(value)) return Object.hasOwn(Object(value[0]), name) ? '' : undefined;
  if (depth === 0 || !isObject(value)) return undefined;
  for (const [member, inner] of Object.entries(value)) {
    const path = listPath(inner, name, depth - 1);
    if (path !== undefined) return `.${/^[a-z_]\w*$/i.test(member) ? member : JSON.stringify(member)}${path}`;
  }
  return undefined;
}

export function missingField(what: 'key' | 'value', name: string, fields: Fields): CommandFailure {
  const names = Object.keys(fields).slice(0, NAMES_SHOWN_MAX).map(shown).join(', ');
  const list = listPath(fields, name, WRAPPERS_MAX);
  const other =
    what === 'value'
      ? '--whole-record stores all fields as the value'
      : name === 'key'
        ? '--format map reads a file of one object, whose member names are the keys'
        : 'a path like user.id selects a nested one';
  const advice =
    exporterAdvice(fields) ??
    (list === undefined
      ? `--${what}-field selects another field, and ${other}`
      : `To load the list inside, use: jq ${asArgument(list)} FILE | flotilla load -`);
  return new CommandFailure(`${shown(name)} is missing: found ${names || 'no fields'}. ${advice}`);
}
