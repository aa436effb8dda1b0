import { workCosts } from '../../../packages/testkit/src/progress/greedy.ts';
import type { SimCluster } from '../../../packages/testkit/src/sim-cluster.ts';

/** Control frames consist of short fields, so a byte costs much more than a byte of a value. */
const CONTROL_BYTE_MS = 0.000_02;
/** 1 Gbit/s. */
const NETWORK_BYTES_PER_MS = 125_000;
const SAMPLE_MS = 1;

export interface Usage {
  frames: number;
  bytes: number;
  /** The longest time for which one store was never idle. No turn is longer, and no event waits longer. */
  busyMs: number;
  /** The longest wait of a frame for its sender's network interface. */
  queuedMs: number;
}

/** Gives each store one processor and one network interface, and counts what the stores send. */
export class ResourceModel {
  readonly #sim: SimCluster;
  readonly #idleAtMs = new Map<string, number>();
  #usage: Usage = { frames: 0, bytes: 0, busyMs: 0, queuedMs: 0 };

  constructor(sim: SimCluster) {
    this.#sim = sim;
    const { world } = sim;
    const senders = new Map(sim.stores.map((store) => [store.id, { store, sentAtMs: 0 }]));
    // A frame's receiver also pays for sending it.
    world.costs = { ...workCosts, frame: 2 * workCosts.frame, byte: CONTROL_BYTE_MS };
    world.links.weather = (from, _to, bytes) => {
      const sender = senders.get(from);
      if (sender === undefined || bytes === 0) return 0;
      const nowMs = world.time.monoMs();
      const readyMs = nowMs + sender.store.clock.busyMs;
      sender.sentAtMs = Math.max(sender.sentAtMs, readyMs) + bytes / NETWORK_BYTES_PER_MS;
      this.#usage.frames++;
      this.#usage.bytes += bytes;
      this.#usage.queuedMs = Math.max(this.#usage.queuedMs, sender.sentAtMs - readyMs);
      return sender.sentAtMs - nowMs;
    };
    this.#sample();
  }

  /** Returns the usage since the last call. */
  take(): Usage {
    const usage = this.#usage;
    this.#usage = { frames: 0, bytes: 0, busyMs: 0, queuedMs: 0 };
    return usage;
  }

  #sample(): void {
    const { time } = this.#sim.world;
    const nowMs = time.monoMs();
    for (const { id, isPaused } of this.#sim.stores) {
      if (!isPaused) this.#idleAtMs.set(id, nowMs);
      else this.#usage.busyMs = Math.max(this.#usage.busyMs, nowMs - (this.#idleAtMs.get(id) ?? nowMs));
    }
    time.set(SAMPLE_MS, () => this.#sample());
  }
}
