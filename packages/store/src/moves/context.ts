import type { StoreId } from '@flotilla/base';
import type { Host, Replica } from '@flotilla/host';
import type { Failpoints, Hasher, LogSink, PeerLinks, Random, Timers } from '@flotilla/ports';
import type { AdminReply, ClusterConfig } from '@flotilla/wire';
import type { InternalCommand } from '../admin/changes.ts';
import type { MoveTuning } from './tuning.ts';

/** The dependencies that move drivers take from their store. */
export interface MoveContext {
  readonly storeId: StoreId;
  readonly host: Host;
  readonly links: PeerLinks;
  readonly timers: Timers;
  readonly random: Random;
  readonly hasher: Hasher;
  readonly log: LogSink;
  readonly tuning: MoveTuning;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  readonly config: () => ClusterConfig;
  readonly stampFor: (replica: Replica) => number;
  /** Sends a command to the controller. After a failure its outcome may be unknown. */
  readonly command: (command: InternalCommand, done: (reply: AdminReply) => void) => void;
  readonly failpoints?: Failpoints | undefined;
}
