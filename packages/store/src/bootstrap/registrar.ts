import { utf8Encode } from '@flotilla/base';
import { type ClusterConfig, clusterFormat, inRegion, type StoreInfo } from '@flotilla/wire';
import { NODE_BYTES_MAX } from '@flotilla/wire/internal/node-name';
import type { InternalCommand } from '../admin/changes.ts';
import type { Respond } from '../admin/replies.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import type { StoreOptions } from '../ports.ts';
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

  /** Returns the node to register, if the config can record it. */
  #node(): string | undefined {
    const { node } = this.#self;
    return node && utf8Encode(node).length <= NODE_BYTES_MAX ? node : undefined;
  }

  /**
   * Whether the config has this store's current registration. A restart at the same address needs no registration,
   * although it raises the address version. A config for every restart would only clutter the history.
   */
  #isKnown(): boolean {
    const { storeId, incarnation, address, zone, addressVersion } = this.#self;
    const known = this.#config().stores.find((store) => store.storeId === storeId);
    if (known?.incarnation !== incarnation) return false;
    const region = this.#self.region ?? known.region;
    const hasMoved = region !== known.region || this.#node() !== known.node;
    if (hasMoved && known.addressVersion <= addressVersion) return false;
    return known.addressVersion >= addressVersion || (known.address === address && known.zone === zone);
  }
}
