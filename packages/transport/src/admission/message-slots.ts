/** A slow sender then continues without its slot, so that it cannot block the others. */
const HOLD_MS_MAX = 1_000;

/** Limits how many clients send a large message at the same time. Each incomplete message is held in memory (decision 219). */
export class MessageSlots {
  readonly #count: number;
  readonly #holders = new Map<() => void, NodeJS.Timeout>();
  readonly #waiting = new Set<() => void>();

  constructor(count: number) {
    this.#count = count;
  }

  /** Returns true if a slot is free. Otherwise calls `granted` later, in the order of the requests. */
  request(granted: () => void): boolean {
    const isFree = this.#holders.size < this.#count;
    if (isFree) this.#hold(granted);
    else this.#waiting.add(granted);
    return isFree;
  }

  /** Gives up the slot, or the wait for one. */
  release(granted: () => void): void {
    this.#waiting.delete(granted);
    clearTimeout(this.#holders.get(granted));
    const [next] = this.#waiting;
    if (!this.#holders.delete(granted) || next === undefined) return;
    this.#waiting.delete(next);
    this.#hold(next);
    next();
  }

  #hold(granted: () => void): void {
    this.#holders.set(granted, setTimeout(() => this.release(granted), HOLD_MS_MAX).unref());
  }
}
