import { CommandFailure } from '../../framework/failure.ts';
import { bytesOfBase64, bytesOfText } from '../../framework/text/bytes.ts';
import { type FieldOptions, type Fields, ignoring, refuseOtherFields } from './fields.ts';
import { checkSizes, defaultValueOf, type LoadRecord } from './record.ts';

/** The key-value pairs that `etcdctl get -w json` prints. Their keys and values are in base64. */

const ETCD_FIELDS = ['key', 'value', 'create_revision', 'mod_revision', 'version', 'lease'];

export function looksLikeEtcd(fields: Fields): boolean {
  if (fields.create_revision === undefined || fields.mod_revision === undefined) return false;
  return bytesOfBase64(fields.key) !== undefined && bytesOfBase64(fields.value ?? '') !== undefined;
}

export function etcdRecordOf(fields: Fields, options: FieldOptions): LoadRecord {
  const key = bytesOfBase64(fields.key);
  const value =
    fields.value === undefined
      ? bytesOfText(
          defaultValueOf(options, 'the value is empty, or the export was made with --keys-only'),
          'the value',
        )
      : bytesOfBase64(fields.value);
  if (key === undefined || value === undefined) {
    throw new CommandFailure(`"${key === undefined ? 'key' : 'value'}" is not base64, as etcdctl writes it`);
  }
  checkSizes(key, value);
  refuseOtherFields(fields, ETCD_FIELDS, options, true);
  if (Number(fields.lease ?? 0) !== 0 && !options.ignoredFields.includes('lease'))
    throw new CommandFailure(
      `the key has a lease, and the export does not say when it ends: ${ignoring(['lease'], options)} stores the key without an expiry`,
    );
  return { key, value };
}
