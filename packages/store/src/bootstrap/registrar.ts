import { utf8Encode } from '@flotilla/base';
import { type ClusterConfig, clusterFormat, inRegion, type StoreInfo } from '@flotilla/wire';
import { NODE_BYTES_MAX } from '@flotilla/wire/internal/node-name';
import type { InternalCommand } from '../admin/changes.ts';
import type { Respond } from '../admin/replies.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import type { StoreOptions } from '../ports.ts';
import { isMigrating } from '../upgrade/migration.ts';
import type { StoreFormat } from '../upgrade/store-format.ts';

const REPEAT_MS = 500;

/** Registers this store's identity and address with the controller, retrying until the config has them. */
export class Registrar {
  readonly #self: StoreInfo;
  readonly #config: () => ClusterConfig;
  readonly #task: PeriodicTask;
  readonly #format: Pick<StoreFormat, 'stored'>;
  readonly #command: (command: InternalCommand, done: Respond) => void;
  readonly #onFatal: StoreOptions['onFatal'];

  constructor(options: {
    readonly self: StoreInfo;
    readonly config: () => ClusterConfig;
    readonly now: () => number;
    readonly format: Pick<StoreFormat, 'stored'>;
    readonly command: (command: InternalCommand, done: Respond) => void;
    readonly onFatal: StoreOptions['onFatal'];
  }) {
    this.#self = options.self;
    this.#config = options.config;
    this.#task = new PeriodicTask(options.now, REPEAT_MS);
    this.#format = options.format;
    this.#command = options.command;
    this.#onFatal = options.onFatal;
  }

  tick(): void {
    // Without a config, the controller cannot be found.
    if (this.#config().number === 0 || this.#isKnown()) return;
    // A migration needs the addresses and regions of its members. A new store may have found a cluster that an older version still serves.
    if (isMigrating(this.#config()) && this.#record() === undefined) return;
    const format = clusterFormat(this.#config());
    // The registration promises that no older binary can open this data directory.
    if (this.#format.stored < format) return;
    const { region, node: _, ...self } = this.#self;
    const node = this.#node();
    this.#task.runIfDue((done) =>
      this.#command(
        { kind: 'registerStore', ...inRegion(self, region), ...(node && { node }), format },
        (reply) => {
          if (!reply.ok && reply.code === 'placement-violated') this.#stop(reply.message);
          done();
        },
      ),
    );
  }

  /** The config keeps the former region, so a store that continued would receive data that must stay there. */
  #stop(refusal: string): void {
    const { storeId, region } = this.#self;
    const advice = 'start it in its former region, or drain it first';
    this.#onFatal(`store ${storeId} cannot move to region ${region}: ${advice} (${refusal})`, 70);
  }

  /** Returns the node to register, unless its name is too long. */
  #node(): string | undefined {
    const { node } = this.#self;
    return node && utf8Encode(node).length <= NODE_BYTES_MAX ? node : undefined;
  }

  /** Returns the config's record of this data directory. */
  #record(): StoreInfo | undefined {
    const { storeId, incarnation } = this.#self;
    return this.#config().stores.find(
      (store) => store.storeId === storeId && store.incarnation === incarnation,
    );
  }

  /**
   * Whether the config has this store's current registration. A restart at the same address needs no registration,
   * although it raises the address version. A config for every restart would only clutter the history.
   */
  #isKnown(): boolean {
    const { address, zone, addressVersion } = this.#self;
    const known = this.#record();
    if (known === undefined) return false;
    const region = this.#self.region ?? known.region;
    const hasMoved = region !== known.region || this.#node() !== known.node;
    if (hasMoved && known.addressVersion <= addressVersion) return false;
    return known.addressVersion >= addressVersion || (known.address === address && known.zone === zone);
  }
}
