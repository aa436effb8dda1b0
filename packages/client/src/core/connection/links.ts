import type { StoreId } from '@flotilla/base';
import type { ClusterConfig } from '@flotilla/wire';
import { Link, type LinkOwner } from './link.ts';

/** The links to all known stores, and to endpoints whose store ID is not known yet. */
export class Links {
  readonly #owner: LinkOwner;
  readonly #byStore = new Map<StoreId, Link>();
  readonly #endpoints: readonly string[];
  readonly #unidentified: Link[];
  #cursor: number;

  constructor(owner: LinkOwner, endpoints: readonly string[]) {
    this.#owner = owner;
    this.#endpoints = [...new Set(endpoints)];
    this.#unidentified = this.#endpoints.map((address) => new Link(owner, address));
    this.#cursor = owner.ports.random.below(this.#unidentified.length);
  }

  of(storeId: StoreId): Link | undefined {
    return this.#byStore.get(storeId);
  }

  all(): Link[] {
    return [...this.#byStore.values(), ...this.#unidentified];
  }

  /**
   * Registers a link under the store ID from its handshake. Returns false if the store already has an open
   * link, which then keeps the new address as an alternative.
   */
  register(link: Link, storeId: StoreId): boolean {
    const known = this.#byStore.get(storeId);
    if (known === link) return true;
    const at = this.#unidentified.indexOf(link);
    if (at >= 0) this.#unidentified.splice(at, 1);
    if (known?.isOpen === true) {
      known.addresses.push(...link.addresses.filter((address) => !known.addresses.includes(address)));
      return false;
    }
    if (known !== undefined) {
      link.addresses.push(...known.addresses.filter((address) => !link.addresses.includes(address)));
      link.session ??= known.session;
      known.close('another connection to the same store was faster');
    }
    this.#byStore.set(storeId, link);
    return true;
  }

  /** Adds a duplicate link to an endpoint, until {@link dropDoubles}. */
  double(address: string): Link {
    const link = new Link(this.#owner, address);
    this.#unidentified.push(link);
    return link;
  }

  /** Closes unidentified links whose address another link already covers. */
  dropDoubles(): void {
    const known = new Set([...this.#byStore.values()].flatMap((link) => link.addresses));
    for (const link of this.#unidentified.splice(0)) {
      const address = link.addresses[0] as string;
      if (known.has(address)) link.close('duplicate connection attempt');
      else this.#unidentified.push(link);
      known.add(address);
    }
  }

  /** Learns stores and addresses from a config, without opening or closing connections. */
  take(config: ClusterConfig): void {
    for (const store of config.stores) {
      if (store.address === '') continue;
      const known = this.#byStore.get(store.storeId);
      if (known === undefined) this.#byStore.set(store.storeId, this.#linkTo(store.address, store.storeId));
      else if (!known.addresses.includes(store.address)) known.prefer(store.address);
    }
    const named = new Set(config.stores.map((store) => store.storeId));
    for (const [storeId, link] of this.#byStore) {
      if (named.has(storeId) || link.isOpen || link.isDialling) continue;
      this.#byStore.delete(storeId);
    }
  }

  /** Reuses an unidentified link with this address, to avoid dialling it twice, or creates one. */
  #linkTo(address: string, storeId: StoreId): Link {
    const at = this.#unidentified.findIndex((candidate) => candidate.addresses.includes(address));
    const [candidate] = at < 0 ? [] : this.#unidentified.splice(at, 1);
    if (candidate === undefined) return new Link(this.#owner, address, storeId);
    candidate.storeId = storeId;
    return candidate;
  }

  /** A leader hint may name a store that is not in the cached config. */
  learn(storeId: StoreId, address: string): void {
    if (this.#byStore.has(storeId) || address === '') return;
    this.#byStore.set(storeId, this.#linkTo(address, storeId));
  }

  /** Returns an open link, round-robin. If there is none, starts dialling and returns undefined. */
  any(nowMs: number): Link | undefined {
    this.#cursor++;
    const open = this.all().filter((link) => link.isOpen);
    if (open.length > 0) return open[this.#cursor % open.length];
    this.dialAnother(nowMs);
    return undefined;
  }

  get isConnected(): boolean {
    return this.all().some((link) => link.isOpen);
  }

  /** Dials one more disconnected store. */
  dialAnother(nowMs: number): void {
    this.#restoreEndpoints();
    const closed = this.all().filter((link) => !link.isOpen);
    const first = this.#cursor % Math.max(1, closed.length);
    for (const link of [...closed.slice(first), ...closed.slice(0, first)]) {
      if (link.readiness(nowMs) === 'soon') return;
    }
  }

  /** The configured endpoints remain candidates even after their stores leave the config. */
  #restoreEndpoints(): void {
    const known = new Set(this.all().flatMap((link) => link.addresses));
    for (const address of this.#endpoints) {
      if (!known.has(address)) this.#unidentified.push(new Link(this.#owner, address));
    }
  }

  /** Describes the state of each link, for error messages. */
  describe(): string {
    return this.all()
      .map((link) => {
        const name = link.storeId === undefined ? '' : `${link.storeId} at `;
        const address = link.lastAddress || link.addresses[0];
        const state = link.isOpen ? 'connected' : (link.lastEnd?.reason ?? 'not tried');
        return `${name}${address}: ${state}`;
      })
      .join('; ');
  }
}
