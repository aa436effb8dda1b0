import type { StoreId } from '@flotilla/base';
import type { Host, Replica } from '@flotilla/host';
import type { ClusterConfig } from '@flotilla/wire';
import type { InternalCommand } from '../admin/changes.ts';
import type { Respond } from '../admin/replies.ts';
import type { AdminRouter } from '../admin/router.ts';
import type { Surveys } from '../admin/survey.ts';
import type { StoreOptions, StorePorts } from '../ports.ts';
import type { ClientRouter } from '../rpc/client-router.ts';
import type { MemoryBound } from './memory-bound.ts';

/** The dependencies that a store's components share. */
export interface StoreContext extends Pick<StorePorts, 'codec' | 'hasher' | 'links' | 'log' | 'timers'> {
  readonly storeId: StoreId;
  readonly incarnation: string;
  readonly ports: StorePorts;
  readonly options: StoreOptions;
  readonly host: Host;
  readonly failpoints: StorePorts['failpoints'];
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /** The latest known config; its number is 0 until the first one arrives. */
  readonly config: () => ClusterConfig;
  /** Empty until the store has bootstrapped or joined a cluster. */
  readonly clusterId: () => string;
  readonly isStopped: () => boolean;
  /** Returns the timestamp for the replica's next entry. */
  readonly stampFor: (replica: Replica) => number;
  /** Sends a command to the controller. After a failure its outcome may be unknown. */
  readonly command: (command: InternalCommand, done: Respond) => void;
}

/** The context of a feature that serves requests. It registers its handlers while the store is constructed. */
export interface FeatureContext extends StoreContext {
  readonly admin: AdminRouter;
  readonly surveys: Surveys;
  readonly clients: ClientRouter;
  readonly memory: MemoryBound;
}
