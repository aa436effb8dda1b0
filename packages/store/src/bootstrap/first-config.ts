import type { StoreId } from '@flotilla/base';
import {
  type ControllerCommand,
  ControllerGroup,
  encodeControllerEntry,
  stampControllerEntry,
} from '@flotilla/controller';
import type { Host, Replica } from '@flotilla/host';
import { entryFormats, features, type ReplicaPlace, type StoreInfo } from '@flotilla/wire';
import { propose } from '../calls/propose.ts';
import type { StoreOptions, StorePorts } from '../ports.ts';
import type { LayoutAgreement } from './layout-agreement.ts';

/** How long the leader waits to learn the formats of a bootstrap store before it assumes the oldest. */
const HANDSHAKE_WAIT_MS = 3_000;

export interface FirstConfigOptions {
  readonly ports: StorePorts;
  readonly store: StoreOptions;
  readonly host: Host;
  readonly formatMax: number;
  readonly layouts: LayoutAgreement;
  readonly clusterId: () => string;
  readonly stampFor: (replica: Replica) => number;
}

/** Proposes the first config of a cluster on the controller's leader, in the newest format that all stores support. */
export class FirstConfig {
  readonly #options: FirstConfigOptions;
  /** The newest format that each store has announced during the bootstrap. */
  readonly #announced: Map<StoreId, number>;
  #waitUntilMs: number | undefined;
  #isProposed = false;

  constructor(options: FirstConfigOptions) {
    this.#options = options;
    this.#announced = new Map([[options.store.storeId, options.formatMax]]);
  }

  tick(): void {
    const { host, layouts } = this.#options;
    const replica = host.replica(0);
    if (!(replica?.machine instanceof ControllerGroup) || replica.machine.config.number > 0) return;
    for (const { storeId, formats } of host.connectedPeers()) this.#announced.set(storeId, formats[1]);
    if (!replica.isServing || this.#isProposed || layouts.conflict() !== undefined) return;
    const format = this.#commonFormat(replica.members);
    if (format !== undefined) this.#propose(replica, format);
  }

  #commonFormat(members: readonly ReplicaPlace[]): number | undefined {
    if (this.#options.store.layout === 'range') {
      // Every member has asked for key ranges. An older store that is no member cannot join, so its format does not count.
      return Math.min(...members.map(({ storeId }) => this.#announced.get(storeId) ?? features.rangeLayout));
    }
    if (members.every(({ storeId }) => this.#announced.has(storeId))) {
      return Math.min(...this.#announced.values());
    }
    const nowMs = this.#options.ports.clock.monoMs();
    this.#waitUntilMs ??= nowMs + HANDSHAKE_WAIT_MS;
    return nowMs < this.#waitUntilMs ? undefined : entryFormats.min;
  }

  #propose(replica: Replica, format: number): void {
    const { ports, store, clusterId } = this.#options;
    this.#isProposed = true;
    const command: ControllerCommand = {
      kind: 'found',
      clusterId: clusterId(),
      ...(store.layout === 'range'
        ? { shardCount: 1, layout: store.layout }
        : { shardCount: store.shardCount }),
      replicas: replica.members,
      stores: replica.members.map((member) => this.#factsOf(member)),
      format,
    };
    const entry = encodeControllerEntry(ports.codec, command, '', `store ${store.storeId}`);
    const settled = (): void => {
      this.#isProposed = false;
    };
    propose(this.#options, replica, entry, settled, { stamp: stampControllerEntry });
  }

  #factsOf({ storeId, storeIncarnation: incarnation }: ReplicaPlace): StoreInfo {
    const { ports, store } = this.#options;
    const { address, addressVersion, zone } = store;
    if (storeId === store.storeId) return { storeId, incarnation, address, addressVersion, zone };
    return {
      storeId,
      incarnation,
      address: ports.links.addressOf(storeId) ?? '',
      addressVersion: 0,
      zone: '',
    };
  }
}
