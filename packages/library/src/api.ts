import type { ApplyContext } from './machine-api.ts';
import type { BackupOptions, BackupSummary } from './recovery/api.ts';

/** The public types of `flotilla/raft`. */

export type * from './machine-api.ts';
export type * from './recovery/api.ts';

/** The settings of a node. */
export interface NodeOptions<Command = unknown, Result = unknown> {
  /** Created if it is missing. Each node needs its own, on a local disk. */
  readonly dataDir: string;
  /** The node's permanent name: 1 to 64 of `a-z A-Z 0-9 . _ -`. Required with `peers`. Default: `node`. */
  readonly id?: string | undefined;
  /**
   * The `host:port` of each node by ID, including this one. Empty nodes with `join: false` and the same IDs here form a
   * cluster once all are connected. An empty node that finds a cluster waits for `addMember`, or replaces the member with its ID.
   * Afterwards the list only supplies addresses. Without it, an empty node forms a cluster of one, and a member keeps its
   * address.
   */
  readonly peers?: Readonly<Record<string, string>> | undefined;
  /**
   * Keeps an empty node from forming a new cluster, alone or with others. Pass `false` to all nodes at the first start of a
   * new cluster, and only then. Default: true if `peers` lists another node.
   */
  readonly join?: boolean | undefined;
  /**
   * How long a follower waits for a silent leader, from 600 to 60,000 ms. Raise it on all nodes if the application
   * blocks the event loop for over half of it. Default: 2,000.
   */
  readonly electionMs?: number | undefined;
  /** The `host:port` to listen on. Default: this node's address in `peers`. Without both, a single node opens no port. */
  readonly listen?: string | undefined;
  /** PEM texts for mutual TLS. The certificate names the node as a store's does: `flotilla://CLUSTER/store/ID`. */
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string } | undefined;
  /** Allows listening beyond loopback without TLS. Anyone who reaches the port can then read and change the state. */
  readonly insecure?: boolean | undefined;
  /** Receives the node's events. Without it, the node writes no output. */
  readonly log?:
    | ((
        level: 'debug' | 'info' | 'warn' | 'error',
        event: string,
        fields: Readonly<Record<string, unknown>>,
      ) => void)
    | undefined;
  /**
   * Runs on every node after a command has succeeded, outside `apply`, for side effects. It can repeat after a restart,
   * and it skips the commands that the node receives as a snapshot. An exception is logged.
   */
  readonly onApplied?: ((command: Command, result: Result, context: ApplyContext) => void) | undefined;
  /**
   * Runs when this node becomes the leader. The signal aborts when the node learns that it no longer leads, which may be
   * after another has taken over. An exception is logged.
   */
  readonly onLeader?: ((signal: AbortSignal) => void) | undefined;
}

export interface CallOptions {
  /** Default: 10 seconds, and 10 minutes for `addMember`. */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait with a `FlotillaError` of code `FLOTILLA_ABORTED`. Its `outcome` says whether the call may still take effect. */
  readonly signal?: AbortSignal | undefined;
}

export interface ReadOptions extends CallOptions {
  /**
   * Reads this node's state without asking the others, so it works without a majority and while the states differ. The
   * state may be of any age, and older than before a restart. A new node waits until it has copied the state.
   */
  readonly stale?: boolean | undefined;
}

/** A member, as one node knows it. */
export interface MemberStatus {
  readonly id: string;
  /** Undefined until this node has learned it. */
  readonly address: string | undefined;
  /** False while the member catches up. */
  readonly isVoter: boolean;
  /** Whether this node has a connection to it. True for the node itself, and false for a member that has lost its data. */
  readonly isConnected: boolean;
}

/** What one node knows. It may be out of date. */
export interface NodeStatus {
  readonly id: string;
  /** A node is `joining` until it is a voter. */
  readonly role: 'joining' | 'follower' | 'candidate' | 'leader' | 'closed';
  readonly leader: string | undefined;
  readonly term: number;
  /** The index of the last command that this node has applied. */
  readonly appliedIndex: number;
  readonly members: readonly MemberStatus[];
  /** Why the node cannot serve calls or its answers cannot be trusted, and what to do; undefined if it knows no reason. */
  readonly problem: string | undefined;
}

/** One member of a cluster. Every method works on every node, and waits for a leader until its timeout. */
export interface RaftNode<Command, Result, View> extends AsyncDisposable {
  /**
   * Replicates a command of at most 1 MiB, and resolves to its result once this node has applied it. It applies at most
   * once, also if leaders change. The commands of one node apply in the order of the calls.
   */
  propose(command: Command, options?: CallOptions): Promise<Result>;
  /** Runs a synchronous query on a state that includes every command that completed before the call. It must not change the state. */
  read<Answer>(query: (state: View) => Answer, options?: ReadOptions): Promise<Answer>;
  /**
   * Adds a running, empty node, and resolves once it has caught up and votes. A cluster has at most 7 members. This
   * node's `peers` must list another node.
   */
  addMember(id: string, address: string, options?: CallOptions): Promise<void>;
  /** Removes a member, which may be down. If it runs, it closes with `FLOTILLA_REMOVED`. */
  removeMember(id: string, options?: CallOptions): Promise<void>;
  /** Resolves once that member leads. */
  transferLeadership(id: string, options?: CallOptions): Promise<void>;
  status(): NodeStatus;
  /** Hands over the leadership, gives open calls a second to finish, and releases the port and the directory. */
  close(): Promise<void>;
  /** Resolves after `close`. Rejects, once everything is released, if the node has stopped by itself. */
  readonly closed: Promise<void>;
}

/** A member, with its progress. */
export interface MemberProgress extends MemberStatus {
  /**
   * By how many commands it trails the most advanced member; undefined without a connection. Members report five times
   * per second, so it is above 0 under load.
   */
  readonly lag: number | undefined;
}

/** The status of a {@link RaftService}. */
export interface ServiceStatus extends NodeStatus {
  /** Undefined until the node belongs to a cluster. */
  readonly clusterId: string | undefined;
  /** The version of `apply` that the cluster uses, as far as this node has applied the log. It starts at 1. */
  readonly applyVersion: number;
  /** The library's own format, which rises in the same way. */
  readonly format: number;
  readonly members: readonly MemberProgress[];
  /** The change of the members that is in progress. A rebuild adds and removes the same ID. */
  readonly change: { readonly adding: string | undefined; readonly removing: string | undefined } | undefined;
  /** Lasting conditions that need attention although the node serves, each with its remedy. */
  readonly warnings: readonly string[];
}

/** Measurements of one node. Those that end in `Total` count from `openRaft`; the others are current values. */
export interface NodeMetrics {
  /** 1 or 0. */
  readonly isLeader: number;
  /** 1 if the node knows a leader, otherwise 0. */
  readonly hasLeader: number;
  /** 1 if `status().problem` is set, otherwise 0. */
  readonly hasProblem: number;
  /** The length of `status().warnings`. */
  readonly warnings: number;
  readonly term: number;
  readonly appliedIndex: number;
  readonly applyVersion: number;
  readonly voters: number;
  /** Includes this node, if it votes. */
  readonly connectedVoters: number;
  /** The calls that wait on this node. */
  readonly openCalls: number;
  readonly diskFreeBytes: number;
  /** The calls of `propose` that this node has accepted. */
  readonly proposalsTotal: number;
  /** The calls of `read` that this node has accepted. */
  readonly readsTotal: number;
  readonly timeoutsTotal: number;
  readonly leaderChangesTotal: number;
  readonly applyMsTotal: number;
  readonly logSyncsTotal: number;
  readonly logSyncMsTotal: number;
  readonly snapshotsSentTotal: number;
  readonly snapshotsInstalledTotal: number;
  readonly snapshotsFailedTotal: number;
}

/**
 * A node with the methods that operate it. Every node has them, but `openRaft` is declared to return this type only for a
 * machine with an `applyVersion`, because programs may implement {@link RaftNode} themselves.
 */
export interface RaftService<Command, Result, View> extends RaftNode<Command, Result, View> {
  /**
   * Resolves once this node votes, reaches a majority and has applied all commands that completed before the call.
   * During a rolling restart, the next node may then stop.
   */
  ready(options?: CallOptions): Promise<void>;
  status(): ServiceStatus;
  metrics(): NodeMetrics;
  /**
   * Writes the state to a new file, which `recoverRaft` restores. It includes every command that completed before the
   * call, and commands continue meanwhile. The file gets its name only once it is complete.
   */
  backup(file: string, options?: BackupOptions): Promise<BackupSummary>;
  /** Uses another certificate and CA, and disconnects the peers whose CA was removed. If they are invalid, it throws and keeps the current ones. */
  setTls(tls: { readonly ca: string; readonly cert: string; readonly key: string }): void;
}

/**
 * The `code` of a `RaftError`.
 *
 * - `FLOTILLA_TIMEOUT`: the call did not finish in time. `outcome` says whether it may still take effect.
 * - `FLOTILLA_OVERLOADED`: too many calls wait on this node.
 * - `FLOTILLA_TOO_LARGE`: a command, key or value exceeds its limit.
 * - `FLOTILLA_COMMAND_FAILED`: `apply` threw the error in `cause`, and changed nothing.
 * - `FLOTILLA_RESULT_LOST`: the node caught up from a snapshot, and did not see the command apply.
 * - `FLOTILLA_MEMBERSHIP`: a change of the members or of the leader is not possible.
 * - `FLOTILLA_DIVERGED`: the nodes computed different states. `details.index` names the command.
 * - `FLOTILLA_REMOVED`: the node is no longer a member, or its cluster was recovered without it.
 * - `FLOTILLA_NODE_FAILED`: the node stopped because of its disk, its data or an internal error.
 * - `FLOTILLA_CLOSED`: the node is closed. If it stopped by itself, `cause` says why.
 */
export type RaftErrorCode =
  | 'FLOTILLA_TIMEOUT'
  | 'FLOTILLA_OVERLOADED'
  | 'FLOTILLA_TOO_LARGE'
  | 'FLOTILLA_COMMAND_FAILED'
  | 'FLOTILLA_RESULT_LOST'
  | 'FLOTILLA_MEMBERSHIP'
  | 'FLOTILLA_DIVERGED'
  | 'FLOTILLA_REMOVED'
  | 'FLOTILLA_NODE_FAILED'
  | 'FLOTILLA_CLOSED';
