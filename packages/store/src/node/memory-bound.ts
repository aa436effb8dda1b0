const MIB = 2 ** 20;

/** The bound of the smallest store, and that from which its queues have their full size. */
const SMALLEST_BYTES = 256 * MIB;
const FULL_BYTES = 576 * MIB;
/** A queue keeps this part of its share however much the others hold, so that it still serves. */
const QUEUE_FLOOR = 1 / 4;

/** The holders whose limits fall while the others use the bound. */
type Queue = 'requests' | 'reads' | 'replies' | 'polls' | 'snapshots' | 'relay' | 'tickets';
/** The holders that are part of a group's state. */
type Replicated = 'feeds' | 'intents' | 'waiters';
/** The holders whose use is not measured. Their shares count as used. */
const reserved = ['entries', 'inbox', 'logIndex', 'sessions'] as const;

/** The most that each holder may take, in bytes. */
export type MemoryShares = Readonly<
  Record<Queue | (typeof reserved)[number] | Replicated | 'connections' | 'arriving' | 'uncommitted', number>
>;

/** Divides the bound on what clients can make a store hold. */
export function memorySharesOf(boundBytes: number = Number.POSITIVE_INFINITY): MemoryShares {
  const growth = Math.max(0, Math.min(1, (boundBytes - SMALLEST_BYTES) / (FULL_BYTES - SMALLEST_BYTES)));
  const between = (leastMiB: number, mostMiB: number): number =>
    Math.floor((leastMiB + growth * (mostMiB - leastMiB)) * MIB);
  const part = (divisor: number, mostMiB: number): number =>
    Math.floor(Math.min(boundBytes / divisor, mostMiB * MIB));
  return {
    // Feeds are objects, and V8 limits its heap to at most 4 GiB.
    feeds: part(4, 2_048),
    intents: part(8, 512),
    waiters: part(16, 256),
    connections: part(3, 512),
    arriving: part(8, 512),
    uncommitted: part(8, 256),
    entries: part(16, 64),
    inbox: part(16, 64),
    logIndex: part(16, 320),
    sessions: part(16, 512),
    requests: between(32, 256),
    reads: between(16, 128),
    replies: between(48, 384),
    polls: between(16, 128),
    snapshots: between(8, 64),
    relay: between(32, 128),
    tickets: between(16, 128),
  };
}

export interface MemoryLimit {
  readonly bytes: number;
}

interface Holder {
  readonly usedBytes: () => number;
  readonly shareBytes: number;
  readonly limit: { bytes: number };
}

/**
 * One bound on all that clients can make a store hold. The shares together exceed it, because few are full at once. At each
 * tick, the limit of a queue therefore becomes what the other holders leave.
 */
export class MemoryBound {
  readonly shares: MemoryShares;
  readonly #bytes: number;
  readonly #uses: (() => number)[] = [];
  readonly #queues: Holder[] = [];

  constructor(boundBytes: number = Number.POSITIVE_INFINITY) {
    this.shares = memorySharesOf(boundBytes);
    this.#bytes = reserved.reduce((left, name) => left - this.shares[name], boundBytes);
  }

  /** Counts the memory of a holder that keeps to its share by itself. */
  count(usedBytes: () => number): void {
    this.#uses.push(usedBytes);
  }

  /** Counts the memory of a queue, and returns its limit, which changes. */
  limit(queue: Queue, usedBytes: () => number): MemoryLimit {
    const shareBytes = this.shares[queue];
    const limit = { bytes: shareBytes };
    this.count(usedBytes);
    this.#queues.push({ usedBytes, shareBytes, limit });
    return limit;
  }

  tick(): void {
    const freeBytes = this.#uses.reduce((left, usedBytes) => left - usedBytes(), this.#bytes);
    for (const { usedBytes, shareBytes, limit } of this.#queues)
      limit.bytes = Math.max(QUEUE_FLOOR * shareBytes, Math.min(shareBytes, usedBytes() + freeBytes));
  }
}
