import { CorruptionError, utf8Decode, utf8Encode } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import type { ClusterConfig, StoreRecord } from '@flotilla/wire';

/** The value has one line per store. */
const KEY = Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0x22);

function lineOf({ storeId, incarnation, publicKey }: StoreRecord): string {
  return JSON.stringify([storeId, incarnation, publicKey]);
}

/**
 * The registered keys that their stores have also sent to this store directly. The config alone does not bind a key to a store,
 * because a tampered controller leader could register its own. They are stored, so that a store cannot disown its key later.
 */
export class ConfirmedKeys {
  readonly #stateStore: StateStore;
  #loaded: ReadonlySet<string> | undefined;

  constructor(stateStore: StateStore) {
    this.#stateStore = stateStore;
  }

  has(store: StoreRecord): boolean {
    return store.publicKey !== undefined && this.#lines().has(lineOf(store));
  }

  missingFrom({ stores }: ClusterConfig): readonly StoreRecord[] {
    return stores.filter((store) => store.publicKey !== undefined && !this.has(store));
  }

  /** Records a store's key as confirmed. It also drops the keys that the config no longer holds. */
  add(store: StoreRecord, { stores }: ClusterConfig): void {
    this.#loaded = new Set([store, ...stores.filter((each) => this.has(each))].map(lineOf));
  }

  save(failed: (cause: Error) => void): void {
    this.#stateStore.put(KEY, utf8Encode([...this.#lines()].join('\n')));
    this.#stateStore.commit((failure) => {
      if (failure !== undefined) failed(failure);
    }, 'timely');
  }

  /** Returns the confirmed keys, one line for each. After corruption, the keys are confirmed again. */
  #lines(): ReadonlySet<string> {
    try {
      this.#loaded ??= new Set(utf8Decode(this.#stateStore.get(KEY) ?? new Uint8Array(0)).split('\n'));
    } catch (cause) {
      if (!(cause instanceof CorruptionError)) throw cause;
      this.#loaded = new Set();
    }
    return this.#loaded;
  }
}
