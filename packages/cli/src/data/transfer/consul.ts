import { CommandFailure } from '../../framework/failure.ts';
import { bytesOfBase64, bytesOfText } from '../../framework/text/bytes.ts';
import { type FieldOptions, type Fields, ignoring, refuseOtherFields } from './fields.ts';
import { checkSizes, type LoadRecord } from './record.ts';

/** The entries of `consul kv export`, and of Consul's HTTP API, which capitalizes the names. Values are in base64. */

const EXPORT_FIELDS = ['key', 'flags', 'value'];
const API_FIELDS = ['Key', 'Flags', 'Value', 'CreateIndex', 'ModifyIndex', 'LockIndex'];
const KNOWN_FIELDS = [...EXPORT_FIELDS, ...API_FIELDS];

function entryOf(fields: Fields): Fields {
  if (fields.Key === undefined) return fields;
  // The API reports an empty value as null.
  return { key: fields.Key, flags: fields.Flags, value: fields.Value === null ? '' : fields.Value };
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
  refuseOtherFields(fields, KNOWN_FIELDS, options, true);
  if (Number(entry.flags) > 0 && !options.ignoredFields.includes('flags'))
    throw new CommandFailure(
      `the flags of the key are not 0, and would be lost: ${ignoring(['flags'], options)} omits them`,
    );
  return { key, value };
}
