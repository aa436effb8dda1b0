import type { Clock } from '@flotilla/ports';
import type { Self } from './greeting.ts';
import type { FabricTuning } from './tuning.ts';

/** Why this store must end if it goes on being refused with that code; undefined if the code tells of no twin. */
export function twinReason({ storeId, clusterId }: Self, code: string): string | undefined {
  if (code === 'second-run') {
    return (
      `another process runs as store ${storeId} on a copy of this data: stop it, or start this one with an ` +
      'empty data directory and an id of its own'
    );
  }
  // A blank one would take the place of the other at its next restart. One with data may be the rightful one.
  if (clusterId !== '' || (code !== 'incarnation-busy' && code !== 'store-id-twice')) return undefined;
  return `another store runs under the id ${storeId}: give this one an id of its own, or stop the other for good`;
}

/**
 * Notices that another process runs on a copy of this store's data, or on the very same: both would vote, in one
 * term for two candidates. Peers keep out a second run while the first one answers them. A store that came back
 * from a power cut meets that, too, but only until its old links are found dead. Whoever is still refused after
 * that has a living twin. One forged hello proves nothing; so it is the refused one that ends, not the one that
 * is told of another. The same goes for a blank store under the id of one that runs.
 */
export class TwinWatch {
  readonly #clock: Clock;
  readonly #tuning: FabricTuning;
  #sinceMs = 0;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, tuning: FabricTuning) {
    this.#clock = clock;
    this.#tuning = tuning;
  }

  /** This store was refused for a twin. True if there is no doubt any more. */
  refused(): boolean {
    const { backoffMaxMs, handshakeMs, silentMs } = this.#tuning;
    const now = this.#clock.monoMs();
    // Refusals of one outage follow each other as closely as dials do.
    if (now - this.#lastMs > backoffMaxMs + handshakeMs) this.#sinceMs = now;
    this.#lastMs = now;
    return now - this.#sinceMs > silentMs;
  }
}
