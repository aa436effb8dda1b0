import { EMPTY_BYTES, type StoreId } from '@flotilla/base';
import { Lane, type PeerLinks } from '@flotilla/ports';
import type { FrameKind } from '@flotilla/wire';

/** An active condition is resent at this interval, because frames can be lost. */
const REPEAT_MS = 1_000;
/** A peer's condition expires if it is not repeated within this time. */
const HOLDS_MS = 3_000;

/**
 * Broadcasts one local condition, such as a full disk, and tracks it for the peers. One frame kind sets it
 * and another clears it.
 */
export class Notice {
  readonly #links: PeerLinks;
  readonly #now: () => number;
  readonly #begins: FrameKind;
  readonly #ends: FrameKind;
  /** When each peer last reported the condition on its current connection. */
  readonly #heard = new Map<StoreId, number>();
  /** When this store last reported the condition to each peer. */
  readonly #told = new Map<StoreId, number>();

  constructor(links: PeerLinks, now: () => number, begins: FrameKind, ends: FrameKind) {
    this.#links = links;
    this.#now = now;
    this.#begins = begins;
    this.#ends = ends;
  }

  /** Reports the condition periodically while it holds, and once when it ends. */
  tell(peers: Iterable<StoreId>, holds: boolean): void {
    const now = this.#now();
    for (const peer of peers) {
      const toldAt = this.#told.get(peer);
      if (holds ? toldAt !== undefined && now - toldAt < REPEAT_MS : toldAt === undefined) continue;
      const kind = holds ? this.#begins : this.#ends;
      if (!this.#links.send(peer, Lane.consensus, kind, EMPTY_BYTES, 'urgent')) continue;
      if (holds) this.#told.set(peer, now);
      else this.#told.delete(peer);
    }
  }

  /**
   * Returns false for unrelated frames. Called on receipt, so that a report cannot outlive its connection.
   */
  take(storeId: StoreId, kind: number): boolean {
    if (kind === this.#begins) this.#heard.set(storeId, this.#now());
    else if (kind === this.#ends) this.#heard.delete(storeId);
    else return false;
    return true;
  }

  dropped(storeId: StoreId): void {
    this.#heard.delete(storeId);
    this.#told.delete(storeId);
  }

  holdsAt(storeId: StoreId): boolean {
    const heardAt = this.#heard.get(storeId);
    return heardAt !== undefined && this.#now() - heardAt < HOLDS_MS;
  }

  get holdsAnywhere(): boolean {
    return this.#heard.size > 0 && [...this.#heard.keys()].some((storeId) => this.holdsAt(storeId));
  }
}
