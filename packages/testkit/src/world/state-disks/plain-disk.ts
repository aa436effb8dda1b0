import type { Prng } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import { MemoryStateStore, type MemoryWorld } from '@flotilla/storage';
import type { OpenState, StateDisk } from './state-disk.ts';

/** A sorted map to which every commit goes directly. It detects callers that retain a borrowed value. */
export class PlainDisk implements StateDisk {
  readonly #random: Prng;
  #store: MemoryStateStore;

  constructor(device: MemoryWorld, random: Prng) {
    this.#random = random;
    this.#store = new MemoryStateStore(device);
  }

  get raw(): StateView {
    return this.#store.raw;
  }

  open(): OpenState {
    return this.#store;
  }

  crash(): void {
    this.#store = this.#store.crash();
  }

  powerCut(): void {
    this.#store = this.#store.powerCut((pending) => this.#random.below(pending + 1));
  }

  stall(): void {
    this.#store.stall();
  }

  resume(): void {
    this.#store.resume();
  }

  failNextCommit(): void {
    this.#store.failNextCommit();
  }

  corrupt(key: Uint8Array): void {
    this.#store.corrupt(key);
  }

  copyTo(device: MemoryWorld): StateDisk {
    const copy = new PlainDisk(device, this.#random);
    copy.#store = copy.#store.rolledBackTo(this.#store.copy());
    return copy;
  }

  leftovers(): readonly string[] {
    return [];
  }
}
