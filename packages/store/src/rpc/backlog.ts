/** Limit on unread replies across all clients. Above it, clients that do not read are disconnected. */
const BYTES_MAX = 402_653_184;
/** Above this total, the per-client limit is lowered. */
const BYTES_HIGH = BYTES_MAX / 2;
/** The total is recomputed each time this many bytes have been sent. */
const SAMPLE_BYTES = 67_108_864;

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
  readonly #scale: number;
  #sentBytes = 0;
  #isLarge = false;

  /** `scale` multiplies the thresholds. */
  constructor(clients: ReadonlySet<BackloggedClient>, scale = 1) {
    this.#scale = scale;
    this.#clients = clients;
  }

  /** Whether to apply backpressure earlier, so that clients that do read are rarely disconnected. */
  get isLarge(): boolean {
    return this.#isLarge;
  }

  sent(bytes: number): void {
    this.#sentBytes += bytes;
    if (this.#sentBytes < this.#scale * SAMPLE_BYTES) return;
    this.#sentBytes = 0;
    let waitingBytes = 0;
    for (const client of this.#clients) {
      client.sample();
      waitingBytes += client.waitingBytes;
    }
    this.#isLarge = waitingBytes > this.#scale * BYTES_HIGH;
    if (waitingBytes > this.#scale * BYTES_MAX) this.#shed(waitingBytes);
  }

  #shed(waitingBytes: number): void {
    const worstFirst = [...this.#clients].sort(
      (left, right) => right.idleSamples - left.idleSamples || right.waitingBytes - left.waitingBytes,
    );
    let left = waitingBytes;
    for (const client of worstFirst) {
      if (left <= this.#scale * BYTES_MAX) return;
      left -= client.waitingBytes;
      client.disconnect(
        'it does not read its replies, and the reply buffers of all clients exceed their shared limit',
      );
    }
  }
}
