import { EMPTY_BYTES, type StoreId } from '@flotilla/base';
import { Lane, type PeerLinks } from '@flotilla/ports';
import type { FrameKind } from '@flotilla/wire';

/** An active condition is resent at this interval, because frames can be lost. */
const REPEAT_MS = 1_000;
/** A peer's condition expires if it is not repeated within this time. */
const EXPIRY_MS = 3_000;

/**
 * Broadcasts one local condition, such as a full disk, and tracks it for the peers. One frame kind sets it
 * and another clears it.
 */
export class ConditionBroadcast {
  readonly #links: PeerLinks;
  readonly #now: () => number;
  readonly #begins: FrameKind;
  readonly #ends: FrameKind;
  /** When each peer last reported the condition on its current connection. */
  readonly #receivedAt = new Map<StoreId, number>();
  /** When this store last reported the condition to each peer. */
  readonly #sentAt = new Map<StoreId, number>();

  constructor(links: PeerLinks, now: () => number, begins: FrameKind, ends: FrameKind) {
    this.#links = links;
    this.#now = now;
    this.#begins = begins;
    this.#ends = ends;
  }

  /** Reports the condition periodically while it holds, and once when it ends. */
  broadcast(peers: Iterable<StoreId>, holds: boolean): void {
    const now = this.#now();
    for (const peer of peers) {
      const sentAt = this.#sentAt.get(peer);
      if (holds ? sentAt !== undefined && now - sentAt < REPEAT_MS : sentAt === undefined) continue;
      const kind = holds ? this.#begins : this.#ends;
      if (!this.#links.send(peer, Lane.consensus, kind, EMPTY_BYTES, 'urgent')) continue;
      if (holds) this.#sentAt.set(peer, now);
      else this.#sentAt.delete(peer);
    }
  }

  /**
   * Returns false for unrelated frames. Called on receipt, so that a report cannot outlive its connection.
   */
  onFrame(storeId: StoreId, kind: number): boolean {
    if (kind === this.#begins) this.#receivedAt.set(storeId, this.#now());
    else if (kind === this.#ends) this.#receivedAt.delete(storeId);
    else return false;
    return true;
  }

  dropped(storeId: StoreId): void {
    this.#receivedAt.delete(storeId);
    this.#sentAt.delete(storeId);
  }

  holdsAt(storeId: StoreId): boolean {
    const receivedAt = this.#receivedAt.get(storeId);
    return receivedAt !== undefined && this.#now() - receivedAt < EXPIRY_MS;
  }

  get holdsAnywhere(): boolean {
    return this.#receivedAt.size > 0 && [...this.#receivedAt.keys()].some((storeId) => this.holdsAt(storeId));
  }
}
