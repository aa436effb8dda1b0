import { DecodeError, Reader } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { type DeletedItemKind, ItemKind, type LiveItemKind, limits, SESSION_BYTES } from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import { itemRevision, matchesHash } from '../items/item-codec.ts';
import { liveKindOf } from '../items/item-kinds.ts';
import { isCold, isCompressed, isValidRecord } from '../records/record-format.ts';
import { isValidRow } from '../sessions/session-row.ts';
import { isValidSystemItem } from '../system/system-format.ts';
import { isIntactRecord } from '../tiering/stub.ts';

/**
 * Decodes the items of a page or delta for staging. All items are verified before any is stored, so one
 * corrupt item rejects the whole chunk. The chunk's checksum detects corruption in transit; each item's hash
 * detects corruption on the source's disk. Items are views into the chunk.
 */

export interface PresentItem {
  readonly kind: LiveItemKind;
  readonly name: Uint8Array;
  readonly stored: Uint8Array;
  readonly revision: number;
}

interface DeletedItem {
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
      if (item.kind === ItemKind.record && isCold(item.stored) && !supports(format, 'tiering'))
        return undefined;
      if (item.kind === ItemKind.record && isCompressed(item.stored) && !supports(format, 'coldCompression'))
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
      const item = from.bytes.subarray(nameAt, from.at);
      const isIntact =
        kind === ItemKind.record ? isIntactRecord(hasher, item, nameBytes) : matchesHash(hasher, item);
      if (!isIntact) return undefined;
      return { kind, name, stored, revision: itemRevision(kind, stored) };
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
