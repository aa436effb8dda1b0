import type { Clock } from '@flotilla/ports';
import type { PeerMeshTuning } from '../tuning.ts';
import type { LocalIdentity } from './hello.ts';

/**
 * Returns why this store must stop if refusals with `code` persist, or undefined if the code does not
 * indicate a duplicate store.
 */
export function duplicateStoreReason(
  { storeId, clusterId }: LocalIdentity,
  code: string,
): string | undefined {
  if (code === 'second-run') {
    return (
      `another process runs as store ${storeId} on a copy of this data: stop it, or keep this one stopped. To add this ` +
      'one as a new store, confirm that the other stores have a quorum, and then give it an id of its own and an ' +
      'empty data directory'
    );
  }
  // An uninitialized duplicate would replace the original when that restarts. A store with data may be the
  // original.
  if (clusterId !== '' || (code !== 'incarnation-busy' && code !== 'store-id-twice')) return undefined;
  return `another store runs under the id ${storeId}: give this one a unique id, or stop the other permanently`;
}

/**
 * Detects that another process runs on this store's data or a copy of it, which could cast two votes in one
 * term. Peers refuse a second process while the first responds. A store that restarts after a power loss is
 * refused too, but only until its old links time out, so refusals beyond that time prove a live duplicate.
 * The refused process is the one that stops, so a forged hello cannot stop a store. The same applies to an
 * uninitialized store that uses the ID of a running one.
 */
export class DuplicateStoreDetector {
  readonly #clock: Clock;
  readonly #tuning: PeerMeshTuning;
  #sinceMs = 0;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, tuning: PeerMeshTuning) {
    this.#clock = clock;
    this.#tuning = tuning;
  }

  /** Records a refusal as a duplicate. Returns true once the duplicate is confirmed. */
  refused(): boolean {
    const { backoffMaxMs, handshakeMs, silentMs } = this.#tuning;
    const now = this.#clock.monoMs();
    // A gap longer than one dial attempt starts a new series of refusals.
    if (now - this.#lastMs > backoffMaxMs + handshakeMs) this.#sinceMs = now;
    this.#lastMs = now;
    return now - this.#sinceMs > silentMs;
  }
}
