import type { StoreId } from '@flotilla/base';
import type { Clock, Random } from '@flotilla/ports';
import type { Lineage, LineagePeer, LineagePosition } from '@flotilla/wire';
import {
  currentPosition,
  type DirectoryId,
  EMPTY_LINEAGE,
  findPeer,
  withNewStart,
  withPeer,
  withSequence,
} from './history.ts';

/** Where a store keeps its lineage. */
export interface LineageStorage {
  /** As last saved before this start; undefined if the directory has none. */
  readonly stored: Lineage | undefined;
  /** The number of durable log commits. Neither a crash nor a power loss may lower it. */
  sequence(): number;
  /** Replaces the lineage atomically, and calls back once it is durable. Calls do not overlap. */
  save(lineage: Lineage, done: (failure: Error | undefined) => void): void;
}

export interface LedgerOptions {
  readonly storage: LineageStorage;
  readonly clock: Clock;
  readonly random: Random;
  readonly onSaved: (failure: Error | undefined) => void;
}

/** Minimum time between saves that only advance the sequences of peers, or retry a failure. */
const SAVE_INTERVAL_MS = 3_000;

/** The lineage of a running store: decides when it is saved, and which part may be announced. */
export class LineageLedger {
  readonly #options: LedgerOptions;
  #latest: Lineage;
  #durable: Lineage = EMPTY_LINEAGE;
  /** The peers of `#durable`. Every lost link looks up all of them. */
  #durablePeers: ReadonlyMap<StoreId, readonly LineagePeer[]> = new Map();
  #isSaving = false;
  #isFlushQueued = false;
  #savedAtMs = 0;

  constructor(options: LedgerOptions) {
    this.#options = options;
    this.#latest = options.storage.stored ?? EMPTY_LINEAGE;
  }

  get lineage(): Lineage {
    return withSequence(this.#latest, this.#options.storage.sequence());
  }

  beginStart(): void {
    const { random, storage } = this.#options;
    const nonce = (random.u32() >>> 12) * 2 ** 32 + random.u32();
    this.#latest = withNewStart(this.#latest, nonce, storage.sequence());
    this.flush();
  }

  /** The position that the peer may record; undefined until the disk shows that this start is announced to it. */
  prepareAnnouncement(peer: DirectoryId): LineagePosition | undefined {
    const { start, nonce } = currentPosition(this.#latest);
    const durable = { peers: this.#durablePeers.get(peer.storeId) ?? [] };
    if (findPeer(durable, peer)?.announcedStart === start) {
      return { start, nonce, sequence: this.#options.storage.sequence() };
    }
    const known = findPeer(this.#latest, peer);
    if (known?.announcedStart !== start) {
      this.#latest = withPeer(this.#latest, peer, known?.recorded);
      this.flush();
    }
    return undefined;
  }

  /** Records never move backwards. */
  record(peer: DirectoryId, position: LineagePosition): void {
    const known = findPeer(this.#latest, peer)?.recorded;
    const isNewStart = known === undefined || position.start > known.start;
    if (!isNewStart && (position.nonce !== known.nonce || position.sequence <= known.sequence)) return;
    this.#latest = withPeer(this.#latest, peer, position);
    if (isNewStart) this.flush();
  }

  flushIfDue(): void {
    if (this.#options.clock.monoMs() - this.#savedAtMs >= SAVE_INTERVAL_MS) this.flush();
  }

  /** Saves any change now, or directly after the save in progress. */
  flush(): void {
    const { storage, clock, onSaved } = this.#options;
    const lineage = this.#latest;
    this.#isFlushQueued = this.#isSaving;
    if (this.#isSaving || lineage === this.#durable) return;
    this.#isSaving = true;
    this.#savedAtMs = clock.monoMs();
    storage.save(lineage, (failure) => {
      this.#isSaving = false;
      if (failure === undefined) {
        this.#durable = lineage;
        this.#durablePeers = Map.groupBy(lineage.peers, ({ storeId }) => storeId);
      }
      if (this.#isFlushQueued) this.flush();
      onSaved(failure);
    });
  }
}
