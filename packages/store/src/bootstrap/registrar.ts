import { type ClusterConfig, clusterFormat, inRegion, type StoreInfo } from '@flotilla/wire';
import type { InternalCommand } from '../admin/changes.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import type { StoreFormat } from '../upgrade/store-format.ts';

const REPEAT_MS = 500;

/** Registers this store's identity and address with the controller, retrying until the config has them. */
export class Registrar {
  readonly #self: StoreInfo;
  readonly #config: () => ClusterConfig;
  readonly #task: PeriodicTask;
  readonly #format: Pick<StoreFormat, 'stored'>;
  readonly #command: (command: InternalCommand, done: () => void) => void;

  constructor(options: {
    readonly self: StoreInfo;
    readonly config: () => ClusterConfig;
    readonly now: () => number;
    readonly format: Pick<StoreFormat, 'stored'>;
    readonly command: (command: InternalCommand, done: () => void) => void;
  }) {
    this.#self = options.self;
    this.#config = options.config;
    this.#task = new PeriodicTask(options.now, REPEAT_MS);
    this.#format = options.format;
    this.#command = options.command;
  }

  tick(): void {
    // Without a config, the controller cannot be found.
    if (this.#config().number === 0 || this.#isKnown()) return;
    const format = clusterFormat(this.#config());
    // The registration promises that no older binary can open this data directory.
    if (this.#format.stored < format) return;
    const { region: _, ...self } = this.#self;
    this.#task.runIfDue((done) =>
      this.#command({ kind: 'registerStore', ...inRegion(self, this.#region()), format }, done),
    );
  }

  /** Returns the region to register. Format 1 cannot record a region. */
  #region(): string | undefined {
    return clusterFormat(this.#config()) > 1 ? this.#self.region : undefined;
  }

  /**
   * Whether the config has this store's current registration. A restart at the same address needs no registration,
   * although it raises the address version. A config for every restart would only clutter the history.
   */
  #isKnown(): boolean {
    const { storeId, incarnation, address, zone, addressVersion } = this.#self;
    const known = this.#config().stores.find((store) => store.storeId === storeId);
    if (known?.incarnation !== incarnation) return false;
    const region = this.#region() ?? known.region;
    if (region !== known.region && known.addressVersion <= addressVersion) return false;
    return known.addressVersion >= addressVersion || (known.address === address && known.zone === zone);
  }
}
