import type { StoreId } from '@flotilla/base';
import type {
  Clock,
  Compressor,
  Failpoints,
  Hasher,
  LogSink,
  Network,
  Random,
  Timers,
} from '@flotilla/ports';
import type { AddressEntry } from '@flotilla/wire';
import type { LineageStorage } from '../lineage/ledger.ts';
import type { PeerMeshTuning } from './tuning.ts';

export interface PeerMeshOptions {
  readonly identity: { readonly storeId: StoreId; readonly incarnation: string };
  /** The advertised address. If it is empty, call `setAddress` before `start`. */
  readonly address: string;
  /** Empty for an uninitialized store. */
  readonly clusterId: string;
  /** The oldest format that a peer must support, and the newest that this store does. The ranges of two peers must overlap. */
  readonly formats: readonly [number, number];
  /** While this returns true, a peer's range must also begin no earlier than this store's. */
  readonly isMigrating?: () => boolean;
  /** Addresses of stores whose ids are unknown (`--join`). */
  readonly seeds?: readonly string[];
  /** Whether stores that are not seeds may know this address. An uninitialized store then waits for them to dial. */
  readonly awaitsDials?: boolean;
  /** The entries last passed to `onAddressBook`. */
  readonly addressBook?: readonly AddressEntry[];
  /** Called with all entries after a change, at most once per turn. The owner persists them. */
  readonly onAddressBook?: (entries: readonly AddressEntry[]) => void;
  /**
   * Called when this process must stop because another runs as the same store. This one has a copy of the
   * other's data, or is uninitialized.
   */
  readonly onTwin?: (reason: string) => void;
  /**
   * Called when a store that this one dialled says that their cluster was recovered without it. An incoming hello is no
   * such evidence, because a recovered copy of a directory dials the original cluster too.
   */
  readonly onFenced?: () => void;
  /**
   * Stores the lineage of this store and its peers. Without it, this store neither detects rolled-back and cloned
   * peers nor is checked by them.
   */
  readonly lineage?: LineageStorage | undefined;
  readonly network: Network;
  readonly timers: Timers;
  readonly clock: Clock;
  /** For jitter and the ID of this process run. */
  readonly random: Random;
  readonly hasher: Hasher;
  readonly compressor: Compressor;
  readonly log: LogSink;
  readonly failpoints?: Failpoints | undefined;
  readonly tuning?: Partial<PeerMeshTuning>;
  /** Overrides the supported protocol range in tests. */
  readonly protocol?: { readonly min: number; readonly max: number };
}
