import type { StoreId } from '@flotilla/base';
import { limits } from '@flotilla/wire';

/** Each process run numbers its requests from a random multiple of this. */
export const IDS_PER_RUN: number = 2 ** 20;
const REQUESTS_MAX = 1_024;
/** 8 KiB and the request ID. A larger response is never resent. */
const FRAME_BYTES_MAX = 8_192 + 8;

interface ReceivedRequest {
  readonly storeId: StoreId;
  readonly id: number;
  response: Uint8Array | undefined;
}

/** Remembers the requests that other stores sent, so that a retransmitted request is not executed again. */
export class ResponseCache {
  /** By store and ID, oldest first. */
  readonly #received = new Map<string, ReceivedRequest>();
  /** The highest evicted request ID per store, most recent last. Bounded by the maximum cluster size. */
  readonly #evicted = new Map<StoreId, number>();

  /** Records a request. Returns false if it may have been received before. */
  admit(storeId: StoreId, id: number): boolean {
    const name = `${storeId} ${id}`;
    if (this.#received.has(name) || this.#mayBeEvicted(storeId, id)) return false;
    this.#received.set(name, { storeId, id, response: undefined });
    this.#evictOldest();
    return true;
  }

  get(storeId: StoreId, id: number): Uint8Array | undefined {
    return this.#received.get(`${storeId} ${id}`)?.response;
  }

  set(storeId: StoreId, id: number, response: Uint8Array): void {
    const received = this.#received.get(`${storeId} ${id}`);
    if (received !== undefined && response.length <= FRAME_BYTES_MAX) received.response = response;
  }

  #mayBeEvicted(storeId: StoreId, id: number): boolean {
    const highest = this.#evicted.get(storeId) ?? 0;
    return id <= highest && id > highest - IDS_PER_RUN;
  }

  #evictOldest(): void {
    for (const [name, { storeId, id }] of this.#received) {
      if (this.#received.size <= REQUESTS_MAX) return;
      this.#received.delete(name);
      if (!this.#mayBeEvicted(storeId, id)) this.#recordEviction(storeId, id);
    }
  }

  #recordEviction(storeId: StoreId, id: number): void {
    this.#evicted.delete(storeId);
    this.#evicted.set(storeId, id);
    const [longestSilent = storeId] = this.#evicted.keys();
    if (this.#evicted.size > limits.storesMax) this.#evicted.delete(longestSilent);
  }
}
