import { GID_MAX, isCount, isStoreId, type StoreId, utf8Encode } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { controlFields, limits, type ReplicaPlace, type StoreInfo } from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import { controllerLimits } from '../format.ts';

/**
 * Validators for the fields of commands. Those for texts and numbers are stricter than the ones for admin requests:
 * accepted values are stored and must round-trip exactly, or a restarted replica would diverge from its peers.
 */

type Validator<T> = controlFields.Validator<T>;

export const flag: typeof controlFields.flag = controlFields.flag;
export const invalid: typeof controlFields.invalidField = controlFields.invalidField;
export const list: typeof controlFields.listOf = controlFields.listOf;
export const object: typeof controlFields.fields = controlFields.fields;
export const optional: typeof controlFields.optionalOf = controlFields.optionalOf;
export const record: typeof controlFields.record = controlFields.record;

/** Reads the fields of a command. */
export function all<T>(schema: controlFields.Schema<T>): (from: controlFields.Fields) => T {
  return (from) => controlFields.readFields(schema, from, '');
}

/** Rejects lone surrogates, which would be stored as U+FFFD and so differ after a reload. */
export function text(bytesMax: number, bytesMin = 0): Validator<string> {
  return (value, where) => {
    if (typeof value === 'string' && value.length <= bytesMax && value.isWellFormed()) {
      const length = utf8Encode(value).length;
      if (length >= bytesMin && length <= bytesMax) return value;
    }
    throw invalid(where, `a text of ${bytesMin} to ${bytesMax} bytes`);
  };
}

export function range(min: number, max: number): Validator<number> {
  return (value, where) => {
    if (typeof value !== 'number' || !isCount(value) || value > max || value < min)
      throw invalid(where, `a whole number from ${min} to ${max}`);
    // Normalize -0, which a codec may preserve but storage does not.
    return value + 0;
  };
}

export const count: Validator<number> = range(0, Number.MAX_SAFE_INTEGER);
export const shard: Validator<number> = range(0, limits.shardCountMax - 1);
/** 0 is the controller group. */
export const groupId: Validator<number> = range(0, GID_MAX);
export const dataGroupId: Validator<number> = range(1, GID_MAX);

export function storeId(value: ControlValue, where: string): StoreId {
  if (typeof value === 'string' && isStoreId(value)) return value;
  const name = typeof value === 'string' ? `${where}, "${value.slice(0, 80)}",` : where;
  throw invalid(
    name,
    'a store id (1 to 64 of the characters a-z A-Z 0-9 . _ -, first one a letter or digit)',
  );
}

const incarnation = text(controllerLimits.incarnationBytes, 1);

export const store: Validator<StoreInfo> = record({
  storeId,
  incarnation,
  address: text(limits.addressBytes, 1),
  addressVersion: count,
  zone: text(controllerLimits.zoneBytes),
});

export const replica: Validator<ReplicaPlace> = record({
  raftId: range(1, Number.MAX_SAFE_INTEGER),
  storeId,
  storeIncarnation: incarnation,
});

/** The field that holds the format of a command's entry. In format 1 it would change the fingerprint. */
export function format(entryFormat: number): { readonly format?: number } {
  return supports(entryFormat, 'upgrades') ? { format: entryFormat } : {};
}
