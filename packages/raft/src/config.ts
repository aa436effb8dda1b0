import { type ErrorDetails, FlotillaError, type RaftId, UsageError } from '@flotilla/base';
import type { RaftStorage } from './log/storage.ts';
import type { RaftLogger } from './logger.ts';

/** How a leader confirms its leadership before a read: by a heartbeat round or by its lease. */
export type ReadOnlyMode = 'safe' | 'lease-based';

/** Lets the host apply backpressure to appends, since a connection may be shared with other groups. */
export interface AppendGate {
  /**
   * Called before reading entries from `index` for a member. False suppresses the append; see
   * `resumeAppends`.
   */
  admits(to: RaftId, index: number): boolean;
  /** Reports the payload size of an append that was queued. */
  passed(to: RaftId, bytes: number): void;
}

export interface RaftConfig {
  /** The ID of this node. It is positive, unique in the group and never reused. */
  readonly id: RaftId;
  readonly storage: RaftStorage;
  /** The applied index of the state machine; at least `storage.firstIndex() - 1`. */
  readonly applied: number;
  /** The minimum election timeout. The actual timeout is randomized up to twice this value. */
  readonly electionTicks: number;
  /** The heartbeat interval; less than `electionTicks`. */
  readonly heartbeatTicks: number;
  /**
   * If true, log writes and applies are sent as messages to storage threads, which respond through `step`. If
   * false, the host does both between `ready` and `advance`.
   */
  readonly asyncStorageWrites: boolean;
  /**
   * Holds a pre-vote before raising the term, so a partitioned node cannot disrupt the group (thesis 9.6).
   */
  readonly preVote: boolean;
  /**
   * A leader without an active quorum steps down, and followers of a live leader do not vote (thesis 6.2).
   */
  readonly checkQuorum: boolean;
  /**
   * `lease-based` is safe only if all members tick at the same rate and no host calls `campaign` or shortens
   * a timeout while in contact with a leader. It requires `checkQuorum`.
   */
  readonly readOnly: ReadOnlyMode;
  /** A leader steps down when it applies a change that removes or demotes it. */
  readonly stepDownOnRemoval: boolean;
  /** Followers reject proposals instead of forwarding them to the leader. */
  readonly disableProposalForwarding: boolean;
  /** Accepts conf changes that the leader would normally reject. For tests only. */
  readonly disableConfChangeValidation: boolean;
  /** Limit on entry bytes per append message. One entry is always allowed. */
  readonly messageBytesMax: number;
  /** Limit on bytes of entries being applied. One entry is always allowed. */
  readonly committedBytesPerReadyMax: number;
  /** Limit on payload bytes of this leader's unapplied proposals. Further proposals are rejected. */
  readonly uncommittedBytesMax: number;
  /** Append messages in flight to one follower. */
  readonly inflightMessagesMax: number;
  /** Payload bytes in flight to one follower; at least `messageBytesMax`. */
  readonly inflightBytesMax: number;
  /** Lets the host delay appends. Without a gate, only each follower's in-flight window limits appends. */
  readonly gate?: AppendGate | undefined;
  /**
   * With asynchronous writes, returns whether a leader may now apply committed entries that its own log has not made
   * durable. The host must then not persist their effects before the entries.
   */
  readonly mayApplyUnstable?: (() => boolean) | undefined;
  /** Whether a learner with an empty log receives a snapshot, even if the leader still has every entry. */
  readonly learnersStartFromSnapshot?: boolean | undefined;
  /** A uniform random number in [0, limit), for election timeouts only. */
  readonly random: (limit: number) => number;
  readonly logger?: RaftLogger | undefined;
}

/**
 * The stored state is inconsistent. The host quarantines the replica, which could otherwise vote twice or
 * lose a committed entry.
 */
export class RaftStateError extends FlotillaError {
  override readonly code = 'FLOTILLA_RAFT_STATE';
  override readonly retry = 'never';
  constructor(message: string, details: ErrorDetails) {
    super(message, details);
  }
}

/** Throws {@link UsageError} if the settings are invalid. */
export function checkConfig(config: RaftConfig): void {
  const fail = (text: string): never => {
    throw new UsageError(`raft configuration of node ${config.id}: ${text}`);
  };
  if (!Number.isSafeInteger(config.id) || config.id <= 0) fail('the id must be an integer above 0');
  if (!(config.heartbeatTicks > 0)) fail('heartbeatTicks must be above 0');
  if (!(config.electionTicks > config.heartbeatTicks)) fail('electionTicks must be above heartbeatTicks');
  if (!(config.inflightMessagesMax > 0)) fail('inflightMessagesMax must be above 0');
  if (!(config.messageBytesMax >= 0)) fail('messageBytesMax must be a number');
  if (!(config.inflightBytesMax > 0)) fail('inflightBytesMax must be above 0');
  if (config.inflightBytesMax < config.messageBytesMax) fail('inflightBytesMax is below messageBytesMax');
  if (!(config.committedBytesPerReadyMax > 0)) fail('committedBytesPerReadyMax must be above 0');
  if (!(config.uncommittedBytesMax > 0)) fail('uncommittedBytesMax must be above 0');
  if (config.readOnly === 'lease-based' && !config.checkQuorum) fail('lease-based reads need checkQuorum');
}
