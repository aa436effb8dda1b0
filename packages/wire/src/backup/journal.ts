import { DecodeError, EMPTY_BYTES, Reader, type Writer } from '@flotilla/base';
import { limits, transactionLimits } from '../limits.ts';
import type { BackupRecord } from './backup-items.ts';

/**
 * The journal of a shard is a stream of bytes that lists the changes of its records, intents and decisions. A position is an
 * offset in that stream. Stores keep the journal in this encoding, and the files of restore points contain it. Since format 4.
 *
 *   change:  length of the rest u32 · type u8 · key bytes16 · [version u53 · create version u53 · expires at u53 · value]
 */

export const JournalItemType = { record: 0, intent: 1, decision: 2 } as const;

/**
 * The new contents of an item. `value` is undefined if it was removed. For an intent or a decision, `key`, `version` and `value`
 * are its ID, revision and payload.
 */
export interface JournalChange extends BackupRecord {
  readonly type: number;
}

const LENGTH_BYTES = 4;
const CHANGE_BYTES_MAX = transactionLimits.commandBytes + 2 * limits.systemNameBytes;

export function writeJournalChange(out: Writer, change: JournalChange): void {
  const lengthAt = out.reserve(LENGTH_BYTES);
  out.u8(change.type);
  out.bytes16(change.key);
  if (change.value !== undefined) {
    out.u53(change.version);
    out.u53(change.createVersion);
    out.u53(change.expiresAt);
    out.raw(change.value);
  }
  out.patchU32(lengthAt, out.length - lengthAt - LENGTH_BYTES);
}

/** Decodes the whole changes at the start of `bytes`, as views. `rest` is the beginning of the next change. */
export function readJournalChanges(bytes: Uint8Array): { changes: JournalChange[]; rest: Uint8Array } {
  const changes: JournalChange[] = [];
  const from = new Reader(bytes);
  while (from.remaining > 0) {
    const start = from.at;
    const length = from.remaining < LENGTH_BYTES ? LENGTH_BYTES : from.u32();
    if (length > CHANGE_BYTES_MAX) throw new DecodeError(`a change has length ${length}`);
    if (length > from.remaining) return { changes, rest: bytes.subarray(start) };
    changes.push(readChange(new Reader(from.raw(length))));
  }
  return { changes, rest: EMPTY_BYTES };
}

function readChange(from: Reader): JournalChange {
  const type = from.u8();
  if (type > JournalItemType.decision) throw new DecodeError(`a change has type ${type}`);
  const key = from.bytes16(limits.systemNameBytes);
  if (from.remaining === 0)
    return { type, key, version: 0, createVersion: 0, expiresAt: 0, value: undefined };
  return {
    type,
    key,
    version: from.u53(),
    createVersion: from.u53(),
    expiresAt: from.u53(),
    value: from.raw(from.remaining),
  };
}
