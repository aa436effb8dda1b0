import type { StoreId } from '@flotilla/base';
import type { HostOptions, HostPorts, HostTuning } from '@flotilla/host';
import type { ColdCodec } from '@flotilla/ports';
import type { ConditionSource } from './admin/conditions.ts';
import type { IntegrityTuning } from './integrity/tuning.ts';
import type { MoveTuning } from './moves/move-tuning.ts';
import type { StorageFormat } from './upgrade/store-format.ts';

/** The world as a store sees it. */
export interface StorePorts extends HostPorts {
  readonly codec: ColdCodec;
}

export interface StoreOptions {
  readonly storeId: StoreId;
  /** Made anew for every blank data directory. */
  readonly incarnation: string;
  /** Where others reach this store. */
  readonly address: string;
  /** Higher at every start. */
  readonly addressVersion: number;
  readonly zone: string;
  /** Of the program, for people. */
  readonly version: string;
  /** Undefined for a blank store. */
  readonly clusterId: string | undefined;
  /** Found a cluster together with these stores, this one among them. */
  readonly bootstrap: readonly StoreId[] | undefined;
  /** Shards of a cluster that is founded here; fixed for ever. */
  readonly shardCount: number;
  readonly tuning?: Partial<HostTuning>;
  /** Items of one page of a shard that moves away, unless a single item is larger. */
  readonly pieceBytes?: number;
  readonly moveTuning?: Partial<MoveTuning>;
  readonly integrityTuning?: Partial<IntegrityTuning>;
  /** A blank store founded or joined a cluster: make that durable, then call `done`. */
  readonly onClusterId: (clusterId: string, done: () => void) => void;
  /** Without it, nothing keeps an older binary from opening the data after an upgrade. */
  readonly storageFormat?: StorageFormat;
  /** The newest format that the store agrees to. Simulations lower it to model an older binary. */
  readonly formatMax?: number;
  /** The process must end now, with this exit code. */
  readonly onFatal: (reason: string, exitCode: number) => void;
  /** Problems detected outside the store node, such as by the server process, for `status` and `doctor`. */
  readonly conditionSources?: readonly ConditionSource[];
  /** For observers such as the simulator: an entry was applied here. */
  readonly onApplied?: HostOptions['onApplied'];
}
