import type { Entry, GroupName, Message, RaftId, StoreId } from '@flotilla/base';
import type {
  Clock,
  DiskSpace,
  Failpoints,
  Hasher,
  Lane,
  LogSink,
  LogStore,
  PeerLinks,
  Random,
  StateStore,
  Timers,
} from '@flotilla/ports';
import type { Replica } from './replica/replica.ts';
import type { MachineFactory } from './replica/state-machine.ts';
import type { HostTuning } from './tuning.ts';

/** The host's interfaces to its environment. */
export interface HostPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly hasher: Hasher;
  readonly logStore: LogStore;
  readonly stateStore: StateStore;
  readonly links: PeerLinks;
  readonly disk: DiskSpace;
  readonly log: LogSink;
  readonly failpoints?: Failpoints | undefined;
}

export interface HostOptions {
  readonly machines: MachineFactory;
  readonly tuning?: Partial<HostTuning>;
  /** Whether a follower accepts the entry although its disk is nearly full. Called only in that case. */
  readonly spares: (group: GroupName, data: Uint8Array) => boolean;
  /**
   * Called at least every 50 ms, but only about twice a second while all replicas have quiesced: see `Host.tickAfter`. `lateMs` is
   * the time since the call was due.
   */
  readonly onTick?: (lateMs: number) => void;
  /** The process must exit immediately, because it can no longer guarantee durability. */
  readonly onFatal: (reason: string, exitCode: number) => void;
  /** The current log time. A leader reports it with each read index; see `ReadBatch.setLeaderTime`. */
  readonly logTime?: () => number;
  /** Called at the end of each turn, when replies should be sent. */
  readonly onTurnEnd?: () => void;
  /** Receives the peer frames that the host does not handle. */
  readonly onFrame?: (storeId: StoreId, lane: Lane, kind: number, body: Uint8Array) => void;
  readonly onPeer?: (storeId: StoreId, isUp: boolean) => void;
  readonly onLeadership?: (replica: Replica, leads: boolean) => void;
  /** Returns the replica's `annotation` after an entry that it has just applied. */
  readonly annotate?: (replica: Replica, entry: Entry) => Uint8Array;
  readonly onApplied?: (replica: Replica, entry: Entry) => void;
  /** Observes each granted vote: those of local replicas once they are durable, and those that they receive. */
  readonly onVote?: (replica: Replica, vote: Message) => void;
  /**
   * The voter that the cluster's config lists on this store. Unless that replica is running, a rebuild is incomplete, and the
   * state of the group's former replicas is kept. See `Host.releaseReplacedState`.
   */
  readonly listedVoter?: (group: GroupName) => RaftId | undefined;
  /** Identifies state machine errors that stop only their replica. */
  readonly isReplicaFault?: (cause: unknown) => boolean;
}
