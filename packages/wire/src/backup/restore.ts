import { DecodeError, Reader, utf8Encode, Writer } from '@flotilla/base';
import { bool, code, extensibleMessage, struct, text32, u53, type ValueOf } from '../layout.ts';
import { restoreLimits } from '../limits.ts';
import type { Digest } from '../moves/move-entries.ts';
import { type BackupRecord, readBackupPage, writeBackupPage } from './backup-items.ts';

/**
 * The body of `Op.restore`: step u8 · backup ID text · fields by step. Every step may be repeated, so it needs no
 * session. Its result is `ok`, with the shard's revision as the version and its {@link RestoreState} as the value.
 */

export const RestoreStep = {
  /** Changes nothing. */
  inspect: 1,
  /** Closes an empty shard to clients, and raises its revision and log time. */
  begin: 2,
  /** Reverses `begin` in a shard that has loaded nothing. */
  cancel: 3,
  load: 4,
  /** Ends loading if the shard's records have this digest. */
  seal: 5,
  /** Applies the writes of an intent whose transaction had committed. */
  install: 6,
  /** Opens a sealed shard to clients. */
  finish: 7,
} as const;

export type RestoreRequest =
  | { readonly step: typeof RestoreStep.inspect | typeof RestoreStep.finish }
  | {
      readonly step: typeof RestoreStep.begin;
      /** The revision that the client saw. A delayed copy of the step finds another. */
      readonly ifRevision: number;
      readonly revisionFloor: number;
      readonly timeFloor: number;
    }
  | { readonly step: typeof RestoreStep.cancel; readonly ifRevision: number }
  | {
      readonly step: typeof RestoreStep.load;
      /** How many records of the shard precede these. */
      readonly position: number;
      readonly records: readonly BackupRecord[];
    }
  | { readonly step: typeof RestoreStep.seal; readonly digest: Digest }
  | {
      readonly step: typeof RestoreStep.install;
      /** The log time from which TTLs count. */
      readonly time: number;
      /** The payload of the intent. */
      readonly intent: Uint8Array;
    };

export type RestoreCommand = RestoreRequest & { readonly backupId: string };

export const RestorePhase = { none: 0, loading: 1, sealed: 2, finished: 3 } as const;
export type RestorePhase = (typeof RestorePhase)[keyof typeof RestorePhase];

const restoreState = extensibleMessage(
  struct({
    phase: code(RestorePhase, (phase) => `unknown restore phase ${phase}`),
    /** Empty in phase `none`. */
    backupId: text32(restoreLimits.backupIdBytes),
    records: u53,
    /**
     * Whether the shard holds data that no restore wrote: in phase `none` any record or open transaction, in phase
     * `finished` any change to its records.
     */
    isWritten: bool,
  }),
);
export type RestoreState = ValueOf<typeof restoreState>;
export const encodeRestoreState = restoreState.encode;
export const decodeRestoreState = restoreState.decode;

export function isRestorableId(backupId: string): boolean {
  return backupId !== '' && utf8Encode(backupId).length <= restoreLimits.backupIdBytes;
}

/** Encodes a step of a restore. `bytes` is the expected size. */
export function encodeRestoreCommand(command: RestoreCommand, bytes = 0): Uint8Array {
  const out = new Writer(bytes + 2 * restoreLimits.backupIdBytes);
  out.u8(command.step);
  out.text(command.backupId);
  switch (command.step) {
    case RestoreStep.begin:
      out.u53(command.ifRevision);
      out.u53(command.revisionFloor);
      out.u53(command.timeFloor);
      break;
    case RestoreStep.cancel:
      out.u53(command.ifRevision);
      break;
    case RestoreStep.load:
      out.u53(command.position);
      writeBackupPage(out, { records: command.records, systemItems: [] });
      break;
    case RestoreStep.seal:
      out.u32(command.digest.hi);
      out.u32(command.digest.lo);
      break;
    case RestoreStep.install:
      out.u53(command.time);
      out.bytes32(command.intent);
      break;
    case RestoreStep.inspect:
    case RestoreStep.finish:
      break;
  }
  return out.take();
}

function readRequest(step: number, from: Reader): RestoreRequest {
  switch (step) {
    case RestoreStep.inspect:
    case RestoreStep.finish:
      return { step };
    case RestoreStep.begin: {
      const request = { step, ifRevision: from.u53(), revisionFloor: from.u53(), timeFloor: from.u53() };
      if (request.revisionFloor <= restoreLimits.revisionFloorMax) return request;
      throw new DecodeError(`a revision floor above ${restoreLimits.revisionFloorMax}`);
    }
    case RestoreStep.cancel:
      return { step, ifRevision: from.u53() };
    case RestoreStep.load:
      return { step, position: from.u53(), records: readBackupPage(from).records };
    case RestoreStep.seal:
      return { step, digest: { hi: from.u32(), lo: from.u32() } };
    case RestoreStep.install:
      return { step, time: from.u53(), intent: from.bytes32(restoreLimits.commandBytes) };
    default:
      throw new DecodeError(`unknown restore step ${step}`, { step });
  }
}

/** Decodes a step of a restore. Byte fields are views of `body`. Throws `DecodeError` if it is malformed. */
export function decodeRestoreCommand(body: Uint8Array): RestoreCommand {
  const from = new Reader(body);
  const step = from.u8();
  const backupId = from.text(restoreLimits.backupIdBytes);
  // Invalid UTF-8 grows when it is decoded.
  if (!isRestorableId(backupId)) throw new DecodeError('an invalid backup ID');
  const request = readRequest(step, from);
  from.expectEnd();
  return { ...request, backupId };
}
