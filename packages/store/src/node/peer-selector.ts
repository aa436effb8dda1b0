import type { StoreContext } from './context.ts';

/** Chooses the peers to connect to: the stores in the config, or every known store while isolated from them. */
export class PeerSelector {
  readonly #context: StoreContext;

  constructor(context: StoreContext) {
    this.#context = context;
  }

  reconcile(): void {
    const { links, config } = this.#context;
    for (const store of config().stores) links.learn(store.storeId, store.address, store.addressVersion);
    this.#select();
  }

  tick(): void {
    if (this.#isIsolated()) this.#select();
  }

  peerUp(): void {
    this.#select();
  }

  #select(): void {
    const { links, config, options } = this.#context;
    const isIsolated = this.#isIsolated();
    const storeIds = isIsolated
      ? [...links.knownStores(), ...(options.bootstrap ?? [])]
      : config().stores.map((store) => store.storeId);
    links.want(storeIds, !isIsolated);
  }

  /** Whether there is no config, or none of its other stores is reachable. They may all have been replaced since. */
  #isIsolated(): boolean {
    const { links, config, storeId } = this.#context;
    const { stores } = config();
    const isOnlyStore = stores.length === 1 && stores[0]?.storeId === storeId;
    return !isOnlyStore && !stores.some((store) => links.isUp(store.storeId));
  }
}
