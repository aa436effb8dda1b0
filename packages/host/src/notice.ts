import { EMPTY_BYTES, type StoreId } from '@flotilla/base';
import { Lane, type PeerLinks } from '@flotilla/ports';
import type { FrameKind } from '@flotilla/wire';

/** A frame may get lost: a store repeats what is the matter with it, … */
const REPEAT_MS = 1_000;
/** … and is believed to be well again when it has not for so long. */
const HOLDS_MS = 3_000;

/** One trouble that each store sees only in itself and tells the others, by a frame for its beginning and one for its end. */
export class Notice {
  readonly #links: PeerLinks;
  readonly #now: () => number;
  readonly #begins: FrameKind;
  readonly #ends: FrameKind;
  /** When a store last said, over the connection of now, that it has the trouble. */
  readonly #heard = new Map<StoreId, number>();
  /** When this store last said so to another. */
  readonly #told = new Map<StoreId, number>();

  constructor(links: PeerLinks, now: () => number, begins: FrameKind, ends: FrameKind) {
    this.#links = links;
    this.#now = now;
    this.#begins = begins;
    this.#ends = ends;
  }

  /** Tells the others now and then while it holds for this store, and once when it does not any more. */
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

  /** False for a frame about something else. Called as it comes, not in the turn: it must not outlive its connection. */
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
