import { DecodeError, EMPTY_BYTES, equalBytes } from '@flotilla/base';
import type { Hasher, StateStore } from '@flotilla/ports';
import {
  ItemKind,
  type JournalChange,
  JournalItemType,
  limits,
  restoreLimits,
  SESSION_BYTES,
} from '@flotilla/wire';
import { holdsKey } from '@flotilla/wire/internal/extent';
import { ItemHandle } from '../items/item-handle.ts';
import type { ItemWriter } from '../items/item-writer.ts';
import { encodeRecord } from '../records/record-format.ts';
import type { Shard } from '../shards/shard.ts';
import type { ShardTable } from '../shards/shard-table.ts';
import { SystemItemType } from '../system/system-format.ts';
import type { SystemItems } from '../system/system-items.ts';
import { decisionIn, idOf, prepareIn } from '../transactions/transaction-table.ts';

/** Repeats the changes of a primary's journal in a closed shard. */

export interface ChangeTarget {
  readonly store: StateStore;
  readonly hasher: Hasher;
  readonly shards: ShardTable;
  readonly writer: ItemWriter;
  readonly items: SystemItems;
  /** The group's current format. */
  readonly format: () => number;
}

const TRANSACTION_ID_BYTES = SESSION_BYTES + 8;

/** Throws `DecodeError` for a change that the shard could not store, or could not index when it opens. */
export function checkChange(
  { shards, hasher, format }: ChangeTarget,
  shard: Shard,
  change: JournalChange,
): void {
  const { type, key, version, createVersion, value } = change;
  if (version > restoreLimits.revisionFloorMax) throw new DecodeError(`a change has version ${version}`);
  if (type !== JournalItemType.record) {
    const item = value && (type === JournalItemType.intent ? prepareIn(value, format()) : decisionIn(value));
    if (key.length !== TRANSACTION_ID_BYTES || (item !== undefined && !equalBytes(key, idOf(item.attempt))))
      throw new DecodeError('a transaction has the wrong ID');
    return;
  }
  if (key.length === 0 || key.length > limits.keyBytes || (value?.length ?? 0) > limits.valueBytes)
    throw new DecodeError('a key or a value has an invalid size');
  if (value !== undefined && (createVersion === 0 || createVersion > version))
    throw new DecodeError(`a record has version ${version} and create version ${createVersion}`);
  if (!holdsKey(shards.extentOf(shard), key, hasher))
    throw new DecodeError(`a key does not belong to shard ${shard.number}`);
}

/** A record keeps its versions and its expiry time. An intent or a decision is stored, but not indexed. */
export function applyChange(
  { store, hasher, writer, items }: ChangeTarget,
  shard: Shard,
  change: JournalChange,
): void {
  const { type, key, version, createVersion, expiresAt, value } = change;
  shard.advanceRevision();
  shard.revision = Math.max(shard.revision, version);
  if (type === JournalItemType.record) {
    const item = new ItemHandle().select(shard, ItemKind.record, key);
    item.describe(store.get(item.key));
    writer.replace(
      shard,
      item,
      value && encodeRecord(hasher, key, version, createVersion, expiresAt, EMPTY_BYTES, value),
    );
    return;
  }
  const itemType = type === JournalItemType.intent ? SystemItemType.intent : SystemItemType.decision;
  if (value === undefined) items.delete(shard, itemType, key);
  else items.put(shard, itemType, key, value);
}
