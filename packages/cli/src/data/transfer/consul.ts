import { CommandFailure } from '../../framework/failure.ts';
import { bytesOfBase64, bytesOfText } from '../../framework/text/bytes.ts';
import {
  checkSizes,
  type FieldOptions,
  type Fields,
  type LoadRecord,
  warnOfUnknownFields,
} from './record.ts';

/** The entries of `consul kv export`, and of Consul's HTTP API, which capitalizes the names. Values are in base64. */

const EXPORT_FIELDS = ['key', 'flags', 'value'];
const API_FIELDS = ['Key', 'Flags', 'Value', 'CreateIndex', 'ModifyIndex', 'LockIndex'];
const KNOWN_FIELDS = [...EXPORT_FIELDS, ...API_FIELDS];
/** Fields whose meaning a load loses. */
const OPTIONAL_FIELDS = ['namespace', 'partition', 'Namespace', 'Partition', 'Session'];

export function isConsulField(name: string): boolean {
  return KNOWN_FIELDS.includes(name) || OPTIONAL_FIELDS.includes(name);
}

function entryOf(fields: Fields): Fields {
  if (fields.Key === undefined) return fields;
  // The API reports an empty value as null.
  return { key: fields.Key, flags: fields.Flags, value: fields.Value === null ? '' : fields.Value };
}

/** Returns the decoded value, or undefined if Consul cannot have written or imported these fields. */
export function consulValueOf(fields: Fields): Uint8Array | undefined {
  const { key, flags, value } = entryOf(fields);
  const isValid = typeof key === 'string' && (flags === undefined || hasConsulFlags(fields));
  return isValid ? bytesOfBase64(value) : undefined;
}

/** Consul always writes flags, but a file for `consul kv import` may omit them. */
export function hasConsulFlags(fields: Fields): boolean {
  const { flags } = entryOf(fields);
  // Tools that keep 64-bit numbers exact write them as strings.
  return typeof flags === 'number' || (typeof flags === 'string' && /^\d+$/.test(flags));
}

export function consulRecordOf(fields: Fields, options: FieldOptions): LoadRecord {
  const entry = entryOf(fields);
  if (typeof entry.key !== 'string') throw new CommandFailure('"key" is missing or is not a string');
  const key = bytesOfText(entry.key, 'the key');
  const value = bytesOfBase64(entry.value);
  if (value === undefined) {
    throw new CommandFailure(
      '"value" is not base64, as Consul writes it: --format json stores values as written',
    );
  }
  checkSizes(key, value);
  warnOfUnknownFields(fields, KNOWN_FIELDS, options);
  if (Number(entry.flags) > 0 && !options.ignoredFields.includes('flags'))
    options.warn("Consul's flags are not imported, and some are not 0");
  return { key, value };
}
