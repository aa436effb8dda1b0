import type { StoreId } from '@flotilla/base';
import type {
  Clock,
  Compressor,
  Hasher,
  LogSink,
  Network,
  Random,
  RareBranches,
  Timers,
} from '@flotilla/ports';
import type { AddressEntry } from '@flotilla/wire';
import type { LineageStorage } from '../lineage/ledger.ts';
import type { FabricTuning } from './tuning.ts';

export interface FabricOptions {
  readonly identity: { readonly storeId: StoreId; readonly incarnation: string };
  /** What other stores should dial; may be empty until `setAddress`, which must come before `start`. */
  readonly address: string;
  /** Empty for a blank store. */
  readonly clusterId: string;
  /** This store's storage format and the newest format that it supports. The ranges of two peers must overlap. */
  readonly formats: readonly [number, number];
  /** Addresses of stores whose ids are unknown (`--join`). */
  readonly seeds?: readonly string[];
  /** As `onAddressBook` was last given it. */
  readonly addressBook?: readonly AddressEntry[];
  /** Called with the whole book, at most once a turn, after it changed: the owner makes it durable. */
  readonly onAddressBook?: (entries: readonly AddressEntry[]) => void;
  /** Another process runs as this store, and this one must end: it has a copy of the other's data, or is blank. */
  readonly onTwin?: (reason: string) => void;
  /** Without it, this store neither detects rolled-back and cloned peers nor is checked by them. */
  readonly lineage?: LineageStorage | undefined;
  readonly network: Network;
  readonly timers: Timers;
  readonly clock: Clock;
  /** For jitter, and to tell this run from others. */
  readonly random: Random;
  readonly hasher: Hasher;
  readonly compressor: Compressor;
  readonly log: LogSink;
  readonly rare?: RareBranches | undefined;
  readonly tuning?: Partial<FabricTuning>;
  /** Other than this release's own only in tests. */
  readonly protocol?: { readonly min: number; readonly max: number };
}
