import type { MemoryBound, MemoryLimit } from '../node/memory-bound.ts';

/** Above this part of the limit, the limit of each client is lowered. */
const LARGE_SHARE = 1 / 2;
/** The total is recomputed each time this part of the limit has been sent. */
const SAMPLE_SHARE = 1 / 6;

export interface BackloggedClient {
  /** Bytes buffered for this client. */
  readonly waitingBytes: number;
  /** Consecutive samples in which the client read nothing. */
  readonly idleSamples: number;
  sample(): void;
  disconnect(why: string): void;
}

/**
 * Bounds the unread replies of all clients together. Each client may leave several megabytes unread
 * indefinitely, so a few hundred could exhaust memory. The client that has been idle longest is disconnected
 * first; ties go to the largest buffer.
 */
export class Backlog {
  readonly #clients: ReadonlySet<BackloggedClient>;
  /** Above it, clients that do not read are disconnected. */
  readonly #limit: MemoryLimit;
  #sentBytes = 0;
  #waitingBytes = 0;
  #isLarge = false;

  constructor(clients: ReadonlySet<BackloggedClient>, memory: MemoryBound) {
    this.#limit = memory.limit('replies', () => this.#waitingBytes);
    this.#clients = clients;
  }

  /** Whether to apply backpressure earlier, so that clients that do read are rarely disconnected. */
  get isLarge(): boolean {
    return this.#isLarge;
  }

  /** Updates the total that counts against the store's memory bound. */
  measure(): void {
    this.#waitingBytes = 0;
    for (const { waitingBytes } of this.#clients) this.#waitingBytes += waitingBytes;
  }

  sent(bytes: number): void {
    this.#sentBytes += bytes;
    if (this.#sentBytes < SAMPLE_SHARE * this.#limit.bytes) return;
    this.#sentBytes = 0;
    for (const client of this.#clients) client.sample();
    this.measure();
    const waitingBytes = this.#waitingBytes;
    this.#isLarge = waitingBytes > LARGE_SHARE * this.#limit.bytes;
    if (waitingBytes > this.#limit.bytes) this.#shed(waitingBytes);
  }

  #shed(waitingBytes: number): void {
    const worstFirst = [...this.#clients].sort(
      (left, right) => right.idleSamples - left.idleSamples || right.waitingBytes - left.waitingBytes,
    );
    let left = waitingBytes;
    for (const client of worstFirst) {
      if (left <= this.#limit.bytes) return;
      left -= client.waitingBytes;
      client.disconnect(
        'it does not read its replies, and the reply buffers of all clients exceed their shared limit',
      );
    }
  }
}
