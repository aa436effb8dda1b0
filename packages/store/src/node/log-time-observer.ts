import type { Host, ReplicaWatch } from '@flotilla/host';
import type { LogClock } from '../log-clock.ts';
import { isDataReplica } from './data-replicas.ts';

/** Feeds the log clock with the peers' clock offsets and the latest timestamp of any local group. */
export class LogTimeObserver {
  readonly #host: Host;
  readonly #logClock: LogClock;
  readonly #watch: ReplicaWatch;
  #newestTime = 0;

  constructor(host: Host, logClock: LogClock) {
    this.#host = host;
    this.#logClock = logClock;
    this.#watch = host.watch();
  }

  tick(): void {
    this.#logClock.observe([...this.#host.connectedPeers()].map((peer) => peer.storeId));
    for (const replica of this.#watch()) {
      if (isDataReplica(replica)) this.#newestTime = Math.max(this.#newestTime, replica.machine.newestTime);
    }
    this.#logClock.advanceTo(this.#newestTime);
  }
}
