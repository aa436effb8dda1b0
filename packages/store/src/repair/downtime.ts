import type { StoreId } from '@flotilla/base';

/** Longer gaps between observations mean that this process was paused or overloaded, and are not counted in full. */
const GAP_MS_MAX = 250;

/** Measures how long this store has observed each other store to be down without interruption. */
export class Downtime {
  #downMs = new Map<StoreId, number>();
  #observedAtMs = 0;

  get byStore(): ReadonlyMap<StoreId, number> {
    return this.#downMs;
  }

  observe(nowMs: number, down: readonly StoreId[]): void {
    const elapsedMs = Math.min(nowMs - this.#observedAtMs, GAP_MS_MAX);
    this.#observedAtMs = nowMs;
    const before = this.#downMs;
    this.#downMs = new Map(down.map((storeId) => [storeId, (before.get(storeId) ?? -elapsedMs) + elapsedMs]));
  }

  /** Notes that the store has answered through another store. */
  answered(storeId: StoreId): void {
    this.#downMs.delete(storeId);
  }

  reset(): void {
    this.#downMs.clear();
  }
}
