import { type ClusterConfig, clusterFormat, type StoreFacts } from '@flotilla/wire';
import type { InternalCommand } from '../admin/changes.ts';
import type { StoreFormat } from '../upgrade/store-format.ts';

const REPEAT_MS = 500;

/** Registers this store's identity and address with the controller, retrying until the config has them. */
export class Registrar {
  readonly #self: StoreFacts;
  readonly #config: () => ClusterConfig;
  readonly #now: () => number;
  readonly #format: Pick<StoreFormat, 'stored'>;
  readonly #command: (command: InternalCommand, done: () => void) => void;
  #open = false;
  #askedAt: number = Number.NEGATIVE_INFINITY;

  constructor(options: {
    readonly self: StoreFacts;
    readonly config: () => ClusterConfig;
    readonly now: () => number;
    readonly format: Pick<StoreFormat, 'stored'>;
    readonly command: (command: InternalCommand, done: () => void) => void;
  }) {
    this.#self = options.self;
    this.#config = options.config;
    this.#now = options.now;
    this.#format = options.format;
    this.#command = options.command;
  }

  tick(): void {
    const now = this.#now();
    if (this.#open || now - this.#askedAt < REPEAT_MS || this.#isKnown()) return;
    const format = clusterFormat(this.#config());
    // The registration promises that no older binary can open this data directory.
    if (this.#format.stored < format) return;
    this.#open = true;
    this.#askedAt = now;
    this.#command({ kind: 'registerStore', ...this.#self, format }, () => {
      this.#open = false;
    });
  }

  /**
   * A restart at the same address needs no registration, although it raises the address version. A config for
   * every restart would only clutter the history.
   */
  #isKnown(): boolean {
    const { storeId, incarnation, address, zone, addressVersion } = this.#self;
    const known = this.#config().stores.find((store) => store.storeId === storeId);
    if (known?.incarnation !== incarnation) return false;
    return known.addressVersion >= addressVersion || (known.address === address && known.zone === zone);
  }
}
