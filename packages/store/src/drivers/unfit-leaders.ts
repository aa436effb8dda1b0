import type { RaftId, StoreId } from '@flotilla/base';
import type { Host } from '@flotilla/host';
import type { LogSink } from '@flotilla/ports';
import type { ClusterConfig } from '@flotilla/wire';
import type { Stamps } from '../stamps.ts';

/** Stores may see different medians while some are cut off: two that distrust themselves and not each other take turns. */
const CLOCK_REST_MS = 5_000;

export interface UnfitLeadersOptions {
  readonly storeId: StoreId;
  readonly host: Host;
  readonly stamps: Pick<Stamps, 'isTrusted' | 'storesOff'>;
  readonly log: LogSink;
  readonly now: () => number;
}

/**
 * Who leads nothing that another store could lead: a store that drains, since what leads is moved last and with care, and
 * its loss would be felt most until then; one whose disk is full, since it could only refuse writes; and one whose clock
 * is off, since leaders say what time it is. Elections may bring a leadership back, so it is looked at again and again.
 */
export class UnfitLeaders {
  readonly #options: UnfitLeadersOptions;
  #draining: ReadonlySet<StoreId> = new Set();
  #wasTrusted = true;
  #clockRestUntilMs = Number.NEGATIVE_INFINITY;
  /** By gid, the replica that is about to leave its group. */
  #leaving: ReadonlyMap<number, RaftId> = new Map();

  constructor(options: UnfitLeadersOptions) {
    this.#options = options;
  }

  /** Called with each new config, and as the store starts. */
  reconcile({ stores, controller, groups }: ClusterConfig): void {
    this.#draining = new Set(stores.flatMap((store) => (store.draining ? [store.storeId] : [])));
    this.#leaving = new Map([controller, ...groups].map(({ gid, change }) => [gid, change?.remove ?? 0]));
  }

  tick(): void {
    const { storeId, host, stamps, log, now } = this.#options;
    const { isTrusted, storesOff } = stamps;
    // Else two stores with wrong clocks would hand a leadership to and fro.
    host.avoid(
      storesOff.size > 0 ? new Set([...this.#draining, ...storesOff]) : this.#draining,
      this.#leaving,
    );
    if (!isTrusted && this.#wasTrusted) log.log('warn', 'clock-off', {});
    this.#wasTrusted = isTrusted;
    if (!this.#draining.has(storeId) && !host.isShortOfRoom) {
      if (isTrusted || now() < this.#clockRestUntilMs) return;
      this.#clockRestUntilMs = now() + CLOCK_REST_MS;
    }
    // A store that drains or whose clock is off takes writes, and one with a full disk does not.
    const lastResort = host.isShortOfRoom ? 'sound-disks' : 'none';
    for (const replica of host.replicas()) {
      if (replica.isLeader) host.handAway(replica, lastResort);
    }
  }
}
