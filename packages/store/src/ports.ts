import type { StoreId } from '@flotilla/base';
import type { HostOptions, HostPorts, HostTuning } from '@flotilla/host';
import type { RangeCacheOptions } from '@flotilla/kv';
import type { Compressor, ControlCodec, OpenObjectStore, Signing, StateCompactor } from '@flotilla/ports';
import type { DiskParts } from '@flotilla/wire';
import type { ShardLayout } from '@flotilla/wire/internal/shard-map';
import type { ConditionSource } from './admin/conditions.ts';
import type { ProcessUsage } from './admin/status/usage.ts';
import type { LoadHistoryStorage } from './history/load-recorder.ts';
import type { IntegrityTuning } from './integrity/tuning.ts';
import type { MoveTuning } from './moves/tuning.ts';
import type { TierTuning } from './tiering/tuning.ts';
import type { StorageFormat } from './upgrade/store-format.ts';

/** A store's interfaces to time, network and storage. */
export interface StorePorts extends HostPorts {
  readonly codec: ControlCodec;
  /** Absent if the state has no file. */
  readonly stateCompactor?: StateCompactor | undefined;
  /**
   * Creates and verifies signatures. Without it, the store neither signs nor checks evidence. Keys are drawn from
   * `random`.
   */
  readonly signing?: Signing;
  /** Keeps the load history across restarts. Without it, the load history starts empty. */
  readonly loadHistory?: LoadHistoryStorage;
  /** Opens the destination of tiered storage. Without it, the store can neither offload values nor read cold ones. */
  readonly openObjectStore?: OpenObjectStore | undefined;
  /** For cold values. All stores need the same codec. Without it, the store offloads raw values and cannot read compressed ones. */
  readonly compressor?: Compressor | undefined;
}

export interface StoreOptions {
  readonly storeId: StoreId;
  /** Generated for each new data directory. */
  readonly incarnation: string;
  /** The advertised address. */
  readonly address: string;
  /** Increases with every start. */
  readonly addressVersion: number;
  readonly zone: string;
  readonly region?: string | undefined;
  /** The machine that the store runs on. Reported in its status, but not part of the config. */
  readonly node?: string | undefined;
  /** The TLS and token flags with which another store probably runs, for the command that restarts it. */
  readonly accessFlags?: AccessFlags | undefined;
  /** How another store was probably started, for the command that restarts it. */
  readonly launchOf?: ((storeId: StoreId) => Launch) | undefined;
  /** `flotilla dev` started the store. */
  readonly isDev?: boolean;
  /** The software version, for display. */
  readonly version: string;
  /** Undefined until the store has bootstrapped or joined a cluster. */
  readonly clusterId: string | undefined;
  /** The stores that bootstrap the cluster. If this store is not among them, it only joins their cluster. */
  readonly bootstrap: readonly StoreId[] | undefined;
  /** The initial shard count of a cluster bootstrapped by this store. */
  readonly shardCount: number;
  /** The layout of a cluster bootstrapped by this store; `hash` by default. `range` starts with one shard, whatever `shardCount` is. */
  readonly layout?: ShardLayout | undefined;
  /** How long the store serves users without confirming their rights with the controller; 0 for no limit. */
  readonly authMaxAgeMs?: number | undefined;
  readonly tuning?: Partial<HostTuning>;
  /** Maximum bytes of items in one page of an outgoing shard, unless a single item is larger. */
  readonly pieceBytes?: number;
  readonly moveTuning?: Partial<MoveTuning>;
  readonly integrityTuning?: Partial<IntegrityTuning>;
  readonly tierTuning?: Partial<TierTuning>;
  /** The bound on all that clients can make the store hold. By default, each holder has its largest share. */
  readonly boundBytes?: number | undefined;
  /** The part of it that the network holds for this many clients and their arriving requests. */
  readonly networkBytes?: (clients: number) => number;
  /** Without it, no scan is cached. */
  readonly rangeCache?: RangeCacheOptions | undefined;
  /** Called at each periodic tick, with the time since it was due. */
  readonly onTick?: (lateMs: number) => void;
  /** Called when the memory of the range cache has changed. */
  readonly onRangeCacheSize?: (bytes: number) => void;
  /** Called once, when the store finds tiering initialized. Its buffers need memory from then on. */
  readonly onTiering?: () => void;
  /** Called when an empty store bootstraps or joins a cluster. Must persist the ID, then call `done`. */
  readonly onClusterId: (clusterId: string, done: () => void) => void;
  /**
   * Reads and raises the storage format of the data directory. Without it, nothing keeps an older binary from
   * opening the data after an upgrade.
   */
  readonly storageFormat?: StorageFormat;
  /** The newest format that the store agrees to. Simulations lower it to model an older binary. */
  readonly formatMax?: number;
  /** The process must end now, with this exit code. */
  readonly onFatal: (reason: string, exitCode: number) => void;
  /** Problems detected outside the store node, such as by the server process, for `status` and `doctor`. */
  readonly conditionSources?: readonly ConditionSource[];
  /** Measures the process, for the console. */
  readonly processUsage?: () => ProcessUsage;
  /** Measures the files of the data directory other than tables. */
  readonly fileSizes?: () => Pick<DiskParts, 'log' | 'reserve' | 'other'>;
  /** Total time that the event loop has been busy, for admission, balancing and the load history. */
  readonly busyMs?: () => number;
  /** The cores that the process may use. Default: 1. */
  readonly cores?: number;
  /** The small operations per second from which the store asks for balancing. Tests lower it. */
  readonly busyWork?: number;
  /** Notifies observers, such as the simulator, of each applied entry. */
  readonly onApplied?: HostOptions['onApplied'];
}

export type AccessFlags = (storeId: StoreId) => {
  /** Paths by flag. */
  readonly files: Readonly<Record<string, string>>;
  readonly others: readonly string[];
};

export interface Launch {
  /** Undefined for a store that was started by hand. */
  readonly manager?:
    | { readonly kind: 'systemd'; readonly unit: string; readonly isUserUnit: boolean }
    | { readonly kind: 'kubernetes' | 'docker' | 'podman' }
    | undefined;
  /** The file of `--config`. It is complete if the store needs no flag or variable besides. */
  readonly settingsFile?: { readonly path: string; readonly isComplete: boolean } | undefined;
}
