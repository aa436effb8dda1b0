import type { RaftId, StoreId } from '@flotilla/base';
import type { Host } from '@flotilla/host';
import type { LogSink } from '@flotilla/ports';
import type { ClusterConfig } from '@flotilla/wire';
import type { ProvenStores } from '../evidence/proven-stores.ts';
import type { LogClock } from '../log-clock.ts';

export interface LeaderPlacementDriverOptions {
  readonly storeId: StoreId;
  readonly host: Host;
  readonly stamps: Pick<LogClock, 'isTrusted' | 'storesOff'>;
  readonly log: LogSink;
  readonly proven: ProvenStores;
  readonly config: () => ClusterConfig;
}

/** Supplies the config and the clock state to the host's `LeaderPlacement`, which makes the decisions. */
export class LeaderPlacementDriver {
  readonly #options: LeaderPlacementDriverOptions;
  #draining: ReadonlySet<StoreId> = new Set();
  #wasTrusted = true;
  /** By gid, the replica that is about to leave its group. */
  #leaving: ReadonlyMap<number, RaftId> = new Map();

  constructor(options: LeaderPlacementDriverOptions) {
    this.#options = options;
  }

  reconcile(): void {
    const config = this.#options.config();
    const { stores, controller, groups } = config;
    const leaving = [...stores.filter(({ draining }) => draining), ...this.#options.proven(config)];
    this.#draining = new Set(leaving.map(({ storeId }) => storeId));
    this.#leaving = new Map([controller, ...groups].map(({ gid, change }) => [gid, change?.remove ?? 0]));
  }

  tick(): void {
    const { storeId, host, stamps, log, config } = this.#options;
    const { isTrusted, storesOff } = stamps;
    if (!isTrusted && this.#wasTrusted) log.log('warn', 'clock-off', {});
    this.#wasTrusted = isTrusted;
    host.placement.reconcile({
      storeId,
      config: config(),
      draining: this.#draining,
      leaving: this.#leaving,
      skewed: storesOff,
      isClockTrusted: isTrusted,
    });
  }
}
