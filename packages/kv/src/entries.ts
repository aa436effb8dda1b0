import { Writer } from '@flotilla/base';
import {
  type BackupEntry,
  beginEntry,
  EntryBody,
  type Eviction,
  emptyCommand,
  features,
  type JournalEntry,
  journalRequest,
  type MoveEntry,
  MoveStep,
  NO_SESSION,
  Op,
  operations,
  type RecoveryCommand,
  SESSION_BYTES,
  type SplitEntry,
  stampEntry,
  type TierEntry,
  type TimeShare,
  tierEntryFormat,
  type WatchPolicy,
  writeBackupRequest,
  writeBatchHead,
  writeCommand,
  writeEviction,
  writeMoveEntry,
  writeSplitEntry,
  writeTierEntry,
  writeTimeBody,
  writeWatchPolicy,
} from '@flotilla/wire';

/** Encoders of the entries that stores propose themselves. */

/** Buffer size for a move entry, excluding its page or delta. */
const MOVE_HEAD_BYTES = 128;

/** Returns the size of the step's page or delta, so that the entry buffer is allocated only once. */
function pieceBytes(step: MoveEntry): number {
  if (step.step === MoveStep.importChunk) return step.page.length;
  return step.step === MoveStep.importDelta ? step.delta.length : 0;
}

/** Encodes a log entry for one move step. */
export function moveEntry(step: MoveEntry, stamp: number): Uint8Array {
  const out = new Writer(MOVE_HEAD_BYTES + pieceBytes(step));
  beginEntry(out, EntryBody.move, 0);
  writeMoveEntry(out, step);
  const entry = out.take();
  stampEntry(entry, stamp);
  return entry;
}

/** Encodes a log entry that removes expired items from the given shards. */
export function timeEntry(shares: readonly TimeShare[], stamp: number): Uint8Array {
  const out = new Writer(64);
  beginEntry(out, EntryBody.time, 0);
  writeTimeBody(out, shares);
  const entry = out.finish();
  stampEntry(entry, stamp);
  return entry;
}

/** Encodes a log entry that removes session rows before they expire. */
export function evictionEntry(eviction: Eviction): Uint8Array {
  const out = new Writer(32 + SESSION_BYTES * eviction.sessions.length);
  beginEntry(out, EntryBody.eviction, 0, features.sessionEviction);
  writeEviction(out, eviction);
  return out.take();
}

/** Encodes a log entry for one step of a backup. */
export function backupEntry(step: BackupEntry): Uint8Array {
  const out = new Writer(32);
  beginEntry(out, EntryBody.backup, 0, 2);
  writeBackupRequest(out, step);
  return out.finish();
}

/** Encodes a log entry that changes the journals of a group. */
export function journalEntry(step: JournalEntry): Uint8Array {
  const out = new Writer(64);
  beginEntry(out, EntryBody.journal, 0, features.journals);
  journalRequest.write(out, step);
  return out.finish();
}

/** The oldest entry format that can express the entry. */
export function splitEntryFormat({ division, cancel }: SplitEntry): number {
  return cancel || division ? features.rangeLayout : features.doubling;
}

/** Encodes a log entry that advances or cancels the split of a shard. */
export function splitEntry(step: SplitEntry): Uint8Array {
  const out = new Writer(32);
  beginEntry(out, EntryBody.split, 0, splitEntryFormat(step));
  writeSplitEntry(out, step);
  return out.finish();
}

/** Encodes a log entry that sets a group's limits on watches. */
export function watchPolicyEntry(policy: WatchPolicy): Uint8Array {
  const out = new Writer(48);
  beginEntry(out, EntryBody.watchPolicy, 0, features.watchPolicy);
  writeWatchPolicy(out, policy);
  return out.finish();
}

/** Encodes a log entry of tiered storage. */
export function tierEntry(step: TierEntry, stamp: number): Uint8Array {
  const out = new Writer(64);
  beginEntry(out, EntryBody.tier, 0, tierEntryFormat(step));
  writeTierEntry(out, step);
  const entry = out.take();
  stampEntry(entry, stamp);
  return entry;
}

/** Encodes a log entry that switches a group to `format`. */
export function upgradeEntry(format: number): Uint8Array {
  const out = new Writer(16);
  beginEntry(out, EntryBody.upgrade, 0, format);
  return out.finish();
}

/** Encodes a log entry of commands that finish transactions. */
export function recoveryEntry(commands: readonly RecoveryCommand[]): Uint8Array {
  const out = new Writer(64 + 48 * commands.length);
  beginEntry(out, EntryBody.clientBatch, commands.length, operations[Op.resolve].since);
  writeBatchHead(out, { session: NO_SESSION, floor: 0 });
  for (const command of commands) writeCommand(out, { ...emptyCommand(), ...command });
  return out.take();
}
