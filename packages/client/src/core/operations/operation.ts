import { EMPTY_BYTES, type Outcome } from '@flotilla/base';
import {
  type Command,
  commandBytes,
  type Mapping,
  Op,
  type Read,
  ReadKind,
  ReadLevel,
  type Result,
} from '@flotilla/wire';
import type { RangeValidation } from '@flotilla/wire/internal/scan-stamps';
import type { ClientFailure, RetryReason } from '../failure.ts';
import type { Session } from '../retry/session.ts';

/**
 * An operation is one command or read. It is both the codec input and the completion callback, so it needs no
 * other allocation. Subclasses implement {@link settled}, which is called exactly once, with either `result`
 * or `failure` set.
 */

export const Phase = { idle: 0, queued: 1, sent: 2, waiting: 3, done: 4 } as const;
export type Phase = (typeof Phase)[keyof typeof Phase];

/** Shard number meaning that the shard is derived from the key. */
export const BY_KEY = -1;

/** An attempt at the target of a move whose source is unreachable; see `chooseFallbacks`. */
export interface MoveFallback {
  readonly gid: number;
  readonly epoch: number;
}

export abstract class Operation {
  phase: Phase = Phase.idle;
  shard: number = BY_KEY;
  /** The depth at which `shard` was chosen. */
  depth = 0;
  /** The shard was derived from the key. Otherwise a split settles the operation, and its owner forks it. */
  isKeyed = false;
  /** Its call has already received results, so the client does not refuse it. A read of a range also goes first. */
  isContinuation = false;
  /** The round trips that its call may need within the same deadline, including its own. One by default. */
  declare rounds?: number;
  /** Whether it waits until its deadline for a standby or a demoted cluster to open. */
  waitsWhileClosed = true;
  epoch = 0;
  key: Uint8Array = EMPTY_BYTES;
  /** Monotonic time; covers all attempts. */
  deadlineMs = 0;
  /** Consecutive redirects followed without backoff. */
  redirects = 0;
  /** Backoffs so far; the exponent of the next one. */
  pauses = 0;
  /** Counted apart from `pauses`, because they are short and frequent. */
  lockWaits = 0;
  /** When the current group first reported the shard as not ready, or -1. */
  arrivingSinceMs = -1;
  fallback: MoveFallback | undefined;
  /** When the current backoff ends. */
  retryAtMs = 0;
  /** Size charged against the client's memory limit. */
  bytes = 0;
  retryReason: RetryReason | undefined;
  /** Byte fields are views of the reply frame: copy them to retain them. */
  result: Result | undefined;
  failure: ClientFailure | undefined;
  /** The containing queue and list links, maintained by the queue. */
  queue: { readonly length: number; remove(operation: Operation): void } | undefined;
  ahead: Operation | undefined;
  behind: Operation | undefined;

  abstract settled(): void;

  /** Whether the timeout pauses while the connection is congested, whatever the settings of the client. */
  waitsForTransfers(): boolean {
    return false;
  }
}

export abstract class WriteOperation extends Operation implements Command {
  op: Op = Op.put;
  flags = 0;
  seqOffset = 0;
  version = 0;
  expected: Uint8Array = EMPTY_BYTES;
  ttl = 0;
  value: Uint8Array = EMPTY_BYTES;
  /** Assigned at the first attempt. A sequence number permanently identifies one command in one shard. */
  session: Session | undefined;
  seq = 0;
  /** How often a shard rejected the session as ahead of its log time. */
  sessionPauses = 0;
  /** An earlier attempt may have executed. */
  doubtful = false;
  /** False for a command that only takes or releases locks. Its outcome does not matter to the caller. */
  changesData = true;

  /** Whether a lock settles the command, with the status `notReady`, instead of delaying it. */
  yieldsToLocks(): boolean {
    return false;
  }

  /** Whether a reservation settles the command, with the status `throttled`, instead of delaying it. */
  yieldsToReservations(): boolean {
    return false;
  }

  measure(): void {
    this.bytes = commandBytes(this);
  }
}

export abstract class ReadOperation extends Operation implements Read {
  kind: ReadKind = ReadKind.get;
  hasEnd = false;
  to: Uint8Array = EMPTY_BYTES;
  reverse = false;
  limit = 0;
  bytesMax = 0;
  otherShards: Uint8Array | undefined;
  /** Set only for a merged scan. */
  declare reportsLocks?: boolean;
  declare wantsStamp?: boolean;
  declare validation?: RangeValidation;
  declare mapping?: Mapping | undefined;
  /** It validates or repeats what its call has read. It goes first and is not refused, or that work would be lost. */
  declare isFollowUp?: boolean;
  /** A scan of one key queues with the gets. The follow-ups of `getMany` then delay new calls, which can still be refused. */
  declare coversOneKey?: boolean;
  /** Reads whose results stem from the same state of a group have the same object here. Undefined if that is unknown. */
  state: object | undefined;
  level: ReadLevel = ReadLevel.linearizable;
  maxAgeMs = 0;

  measure(): void {
    this.bytes = 64 + this.key.length + this.to.length + (this.otherShards?.length ?? 0);
  }
}

export function outcomeOf(operation: Operation): Outcome {
  const isDoubtful =
    operation instanceof WriteOperation &&
    operation.changesData &&
    (operation.doubtful || operation.phase === Phase.sent);
  return isDoubtful ? 'unknown' : 'not-applied';
}
