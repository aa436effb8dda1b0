import { CommandFailure } from '../../framework/failure.ts';
import { bytesOfBase64 } from '../../framework/text/bytes.ts';
import type { FieldOptions } from './record.ts';
import { checkSizes, type Fields, type LoadRecord, warnOfUnknownFields } from './record.ts';

/** The key-value pairs that `etcdctl get -w json` prints. Their keys and values are in base64. */

const ETCD_FIELDS = ['key', 'value', 'create_revision', 'mod_revision', 'version', 'lease'];

export function looksLikeEtcd(fields: Fields): boolean {
  if (fields.create_revision === undefined || fields.mod_revision === undefined) return false;
  return bytesOfBase64(fields.key) !== undefined && bytesOfBase64(fields.value ?? '') !== undefined;
}

export function etcdRecordOf(fields: Fields, options: FieldOptions): LoadRecord {
  const key = bytesOfBase64(fields.key);
  const value = bytesOfBase64(fields.value ?? '');
  if (key === undefined || value === undefined) {
    throw new CommandFailure(`"${key === undefined ? 'key' : 'value'}" is not base64, as etcdctl writes it`);
  }
  checkSizes(key, value);
  warnOfUnknownFields(fields, ETCD_FIELDS, options);
  if (fields.value === undefined) {
    options.warn('keys without a value get an empty one; an export made with --keys-only has no values');
  }
  if (fields.lease) options.warn('the export does not say when leases end, so their keys will not expire');
  return { key, value };
}
