import { isStoreId, type StoreId } from '@flotilla/base';
import type { Clock } from '@flotilla/ports';
import { type AddressEntry, limits } from '@flotilla/wire';

/**
 * The known store addresses: one entry per store, and the higher version wins. Only a store itself raises its
 * version: at every start, and when it sees an entry for itself that it did not write (for example, from
 * before a disk loss). The address books of all stores therefore converge.
 */

/**
 * Versions start from Unix time in seconds. An entry more than this far ahead of the clock is ignored, which
 * leaves a margin for clocks that are decades off. The limit rises with time so that a store can always
 * supersede a wrong entry. With a fixed limit, a forged entry at the limit would make the store unreachable
 * permanently.
 */
const VERSION_AHEAD_MAX = 2 ** 32;

interface TrackedEntry {
  entry: AddressEntry;
  /** The revision of the address book at which the entry last changed. */
  changedAt: number;
}

export class AddressBook {
  readonly #self: StoreId;
  readonly #clock: Pick<Clock, 'wallMs'>;
  readonly #entries = new Map<StoreId, TrackedEntry>();
  #revision = 0;

  constructor(
    self: { readonly storeId: StoreId; readonly incarnation: string },
    address: string,
    stored: readonly AddressEntry[],
    clock: Pick<Clock, 'wallMs'>,
  ) {
    this.#self = self.storeId;
    this.#clock = clock;
    const version = stored.find((entry) => entry.storeId === self.storeId)?.version ?? 0;
    this.#write({ ...self, address, version: version + 1 });
    this.merge(stored);
  }

  /** Grows with every change. */
  get revision(): number {
    return this.#revision;
  }

  /** Includes this store. */
  get size(): number {
    return this.#entries.size;
  }

  /** The entry for this store. */
  get own(): AddressEntry {
    return (this.#entries.get(this.#self) as TrackedEntry).entry;
  }

  get(storeId: StoreId): AddressEntry | undefined {
    return this.#entries.get(storeId)?.entry;
  }

  /** Returns all entries, in order of store IDs. */
  entries(): AddressEntry[] {
    return this.changedSince(-1);
  }

  /**
   * Returns the entries that have changed after `revision`, up to `until`. It always includes this store's entry, which a peer with
   * a slow clock may have ignored as too far ahead.
   */
  changedSince(revision: number, until: number = this.#revision): AddressEntry[] {
    if (revision === until) return [this.own];
    const changed: AddressEntry[] = [];
    for (const { entry, changedAt } of this.#entries.values()) {
      if ((changedAt > revision && changedAt <= until) || entry.storeId === this.#self) changed.push(entry);
    }
    return changed.sort((left, right) => (left.storeId < right.storeId ? -1 : 1));
  }

  setOwnAddress(address: string): boolean {
    const { own } = this;
    if (own.address === address) return false;
    this.#write({ ...own, address, version: own.version + 1 });
    return true;
  }

  /** Adopts newer entries. Returns the IDs of the stores whose entries changed. */
  merge(entries: readonly AddressEntry[]): readonly StoreId[] {
    const changed: StoreId[] = [];
    for (const entry of entries) if (this.#mergeEntry(entry)) changed.push(entry.storeId);
    return changed;
  }

  /**
   * Removes the entries that fail `isKept`, which must accept this store. Returns whether any was removed.
   */
  keep(isKept: (storeId: StoreId) => boolean): boolean {
    const gone = [...this.#entries.keys()].filter((storeId) => !isKept(storeId));
    for (const storeId of gone) this.#entries.delete(storeId);
    if (gone.length > 0) this.#revision++;
    return gone.length > 0;
  }

  #mergeEntry(entry: AddressEntry): boolean {
    const { storeId, version } = entry;
    const versionMax = this.#clock.wallMs() / 1_000 + VERSION_AHEAD_MAX;
    if (!isStoreId(storeId) || version > versionMax || entry.address.length > limits.addressBytes)
      return false;
    const known = this.#entries.get(storeId)?.entry;
    if (known === undefined) {
      if (this.#entries.size >= limits.storesMax || entry.address === '') return false;
      this.#write(entry);
      return true;
    }
    if (storeId === this.#self) return this.#supersede(known, entry);
    if (version <= known.version || entry.address === '') return false;
    this.#write({ ...entry, incarnation: entry.incarnation === '' ? known.incarnation : entry.incarnation });
    return true;
  }

  /** Raises this store's version above a received entry for it that is newer or conflicting. */
  #supersede(own: AddressEntry, theirs: AddressEntry): boolean {
    // An entry taken from a config has no incarnation.
    const sameIncarnation = theirs.incarnation === own.incarnation || theirs.incarnation === '';
    const same = theirs.address === own.address && sameIncarnation;
    if (theirs.version < own.version || (same && theirs.version === own.version)) return false;
    this.#write({ ...own, version: theirs.version + 1 });
    return true;
  }

  #write(entry: AddressEntry): void {
    this.#entries.set(entry.storeId, { entry, changedAt: ++this.#revision });
  }
}
