import { formatList, type StoreId } from '@flotilla/base';
import {
  type ControllerCommand,
  ControllerGroup,
  encodeControllerEntry,
  stampControllerEntry,
} from '@flotilla/controller';
import type { Host, Replica } from '@flotilla/host';
import type { ReplicaPlace, StoreInfo } from '@flotilla/wire';
import { propose } from '../calls/propose.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import type { StoreOptions, StorePorts } from '../ports.ts';
import type { LayoutAgreement } from './layout-agreement.ts';

const WARNING_MS = 5_000;

export interface FirstConfigOptions {
  readonly ports: StorePorts;
  readonly store: StoreOptions;
  readonly host: Host;
  readonly formatMax: number;
  readonly layouts: LayoutAgreement;
  readonly clusterId: () => string;
  readonly stampFor: (replica: Replica) => number;
}

/**
 * Proposes the first config of a cluster on the controller's leader, in the newest format that all stores support. It waits
 * for a connection to every bootstrap store, because only its hello says which formats it supports.
 */
export class FirstConfig {
  readonly #options: FirstConfigOptions;
  /** The newest format that each store has announced during the bootstrap. */
  readonly #announced: Map<StoreId, number>;
  readonly #warnings: PeriodicTask;
  #isProposed = false;

  constructor(options: FirstConfigOptions) {
    this.#options = options;
    this.#announced = new Map([[options.store.storeId, options.formatMax]]);
    this.#warnings = new PeriodicTask(() => options.ports.clock.monoMs(), WARNING_MS, WARNING_MS);
  }

  tick(): void {
    const { host, layouts, ports } = this.#options;
    const replica = host.replica(0);
    if (!(replica?.machine instanceof ControllerGroup) || replica.machine.config.number > 0) return;
    for (const { storeId, formats } of host.connectedPeers()) this.#announced.set(storeId, formats[1]);
    if (!replica.isServing || this.#isProposed || layouts.conflict() !== undefined) {
      this.#warnings.postpone();
      return;
    }
    const unknown = replica.members.map(({ storeId }) => storeId).filter((id) => !this.#announced.has(id));
    if (unknown.length === 0) {
      this.#propose(replica, Math.min(...this.#announced.values()));
    } else if (this.#warnings.takeIfDue()) {
      const why = `this store has not connected to ${formatList(unknown)}: start all bootstrap stores, and check their addresses`;
      ports.log.log('warn', 'bootstrap-blocked', { why });
    }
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
