import { CorruptionError, DecodeError, NewerFormatError } from '@flotilla/base';
import { RaftStateError } from '@flotilla/raft';

/** Stores of different versions exchange this prefix in their reports, so it must not change. */
const WAITING_FOR_UPGRADE = 'waiting for a newer binary: ';

export function isNewerFormat(error: Error): boolean {
  return error instanceof NewerFormatError || error.cause instanceof NewerFormatError;
}

/** The reason that a replica gives after it stopped at a newer format. */
export function waitingReason(cause: Error): string {
  return WAITING_FOR_UPGRADE + cause.message;
}

/** Decodes the reason in a store's report, which carries only text. For a local replica, use its `awaitsUpgrade`. */
export function isWaitingForUpgrade(reason: string): boolean {
  return reason.startsWith(WAITING_FOR_UPGRADE);
}

/**
 * Whether the error means that a replica's data is corrupt or too new for this version. Such an error stops
 * only that replica. Any other error is a bug and terminates the process.
 */
export function isReplicaFault(
  cause: unknown,
  alsoFault: ((cause: unknown) => boolean) | undefined,
): boolean {
  return (
    cause instanceof CorruptionError ||
    cause instanceof DecodeError ||
    cause instanceof NewerFormatError ||
    cause instanceof RaftStateError ||
    alsoFault?.(cause) === true
  );
}
