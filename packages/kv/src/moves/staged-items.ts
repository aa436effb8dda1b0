import { DecodeError, Reader } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { ItemKind, limits, SESSION_BYTES } from '@flotilla/wire';
import { getU32 } from '../records/fields.ts';
import { type EncodedRecord, isValidRecord, recordVersion } from '../records/record-table.ts';
import { isValidRow, storedRowRevision } from '../sessions/session-row.ts';

/**
 * Decodes the items of a page or delta for staging. All items are verified before any is stored, so one
 * corrupt item rejects the whole chunk. The chunk's checksum detects corruption in transit; each item's hash
 * detects corruption on the source's disk. Items are views into the chunk.
 */

const HASH_BYTES = 8;

export interface PresentItem extends EncodedRecord {
  readonly kind: typeof ItemKind.record | typeof ItemKind.row;
  readonly revision: number;
}

export interface DeletedItem {
  readonly kind: typeof ItemKind.recordGone | typeof ItemKind.rowGone;
  readonly name: Uint8Array;
  /** Revision of the deletion. */
  readonly revision: number;
}

export type StagedItem = PresentItem | DeletedItem;

/** Returns undefined if any item is malformed or corrupt. */
export function readItems(items: Uint8Array, hasher: Hasher): readonly StagedItem[] | undefined {
  const from = new Reader(items);
  const read: StagedItem[] = [];
  try {
    while (from.remaining > 0) {
      const item = readItem(from, hasher);
      if (item === undefined) return undefined;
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
  const isRecord = kind === ItemKind.record || kind === ItemKind.recordGone;
  const nameBytes = from.u16();
  if (isRecord ? nameBytes === 0 || nameBytes > limits.keyBytes : nameBytes !== SESSION_BYTES)
    return undefined;
  switch (kind) {
    case ItemKind.recordGone:
    case ItemKind.rowGone:
      return { kind, name: from.raw(nameBytes), revision: from.u53() };
    case ItemKind.record:
    case ItemKind.row: {
      const storedBytes = from.u32();
      const nameAt = from.at;
      const name = from.raw(nameBytes);
      const stored = from.raw(storedBytes);
      if (!(isRecord ? isValidRecord(stored) : isValidRow(stored))) return undefined;
      const hashAt = from.at - HASH_BYTES;
      hasher.hash(from.bytes.subarray(nameAt, hashAt));
      const { high: hashHi, low: hashLo } = hasher;
      const isSame = getU32(from.bytes, hashAt) === hashLo && getU32(from.bytes, hashAt + 4) === hashHi;
      if (!isSame) return undefined;
      const revision = isRecord ? recordVersion(stored) : storedRowRevision(stored);
      return { kind, name, stored, hashHi, hashLo, revision };
    }
    default:
      // Unknown bytes are refused; a known kind without a case does not compile.
      kind satisfies never;
      return undefined;
  }
}
