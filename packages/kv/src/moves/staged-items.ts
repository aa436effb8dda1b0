import { DecodeError, Reader } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import {
  type DeletedItemKind,
  ItemKind,
  type LiveItemKind,
  limits,
  SESSION_BYTES,
  supports,
} from '@flotilla/wire';
import { getU32 } from '../records/fields.ts';
import { type EncodedRecord, isValidRecord } from '../records/record-table.ts';
import { isValidRow } from '../sessions/session-row.ts';
import { isValidSystemItem } from '../system/system-items.ts';
import { itemRevision, liveKindOf } from './item-kinds.ts';

/**
 * Decodes the items of a page or delta for staging. All items are verified before any is stored, so one
 * corrupt item rejects the whole chunk. The chunk's checksum detects corruption in transit; each item's hash
 * detects corruption on the source's disk. Items are views into the chunk.
 */

const HASH_BYTES = 8;

export interface PresentItem extends EncodedRecord {
  readonly kind: LiveItemKind;
  readonly revision: number;
}

export interface DeletedItem {
  readonly kind: DeletedItemKind;
  readonly name: Uint8Array;
  /** Revision of the deletion. */
  readonly revision: number;
}

export type StagedItem = PresentItem | DeletedItem;

/** Returns undefined if any item is malformed, corrupt or unknown in the group's format. */
export function readItems(
  items: Uint8Array,
  hasher: Hasher,
  format: number,
): readonly StagedItem[] | undefined {
  const from = new Reader(items);
  const read: StagedItem[] = [];
  try {
    while (from.remaining > 0) {
      const item = readItem(from, hasher);
      if (item === undefined || (item.kind >= ItemKind.system && !supports(format, 'systemItems')))
        return undefined;
      read.push(item);
    }
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
  return read;
}

function readItem(from: Reader, hasher: Hasher): StagedItem | undefined {
  const kind = from.u8() as ItemKind;
  const nameBytes = from.u16();
  if (!isValidName(liveKindOf(kind), nameBytes)) return undefined;
  switch (kind) {
    case ItemKind.recordGone:
    case ItemKind.rowGone:
    case ItemKind.systemGone:
      return { kind, name: from.raw(nameBytes), revision: from.u53() };
    case ItemKind.record:
    case ItemKind.row:
    case ItemKind.system: {
      const storedBytes = from.u32();
      const nameAt = from.at;
      const name = from.raw(nameBytes);
      const stored = from.raw(storedBytes);
      if (!isValidItem(kind, stored)) return undefined;
      const hashAt = from.at - HASH_BYTES;
      hasher.hash(from.bytes.subarray(nameAt, hashAt));
      const { high: hashHi, low: hashLo } = hasher;
      const isSame = getU32(from.bytes, hashAt) === hashLo && getU32(from.bytes, hashAt + 4) === hashHi;
      if (!isSame) return undefined;
      const revision = itemRevision(kind, stored);
      return { kind, name, stored, hashHi, hashLo, revision };
    }
    default:
      // Unknown bytes are refused; a known kind without a case does not compile.
      kind satisfies never;
      return undefined;
  }
}

function isValidName(kind: LiveItemKind, bytes: number): boolean {
  if (kind === ItemKind.row) return bytes === SESSION_BYTES;
  return bytes > 0 && bytes <= (kind === ItemKind.record ? limits.keyBytes : limits.systemNameBytes);
}

function isValidItem(kind: LiveItemKind, stored: Uint8Array): boolean {
  if (kind === ItemKind.system) return isValidSystemItem(stored);
  return kind === ItemKind.record ? isValidRecord(stored) : isValidRow(stored);
}
