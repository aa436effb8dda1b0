/** Less traffic than this causes no queue that is worth a ping. */
const MEASURED_BYTES = 8_192;
/** A connection is congested if a ping takes this much longer than two round trips. */
const QUEUE_MS = 200;
/** After this much silence, a connection is no longer taken for slow. */
const SILENCE_MS = 1_000;

/**
 * Tells a slow network from a slow or dead store, for one connection. A store answers a ping at once. If other bytes keep
 * arriving instead of the pong, the ping or the pong is queued behind a transfer.
 */
export class TransferMonitor {
  sentBytes = 0;
  /** A whole message has arrived since the last sample. */
  hasMessage = false;
  #receivedBytes = 0;
  #bytesAtPing = 0;
  #pingAtMs: number | undefined;
  /** The duration of the last answered ping. */
  #delayMs = 0;

  /** Returns whether a part of a message, and nothing else, has arrived since the last sample. */
  sample(receivedBytes: number): boolean {
    const isPartial = receivedBytes > this.#receivedBytes && !this.hasMessage;
    this.#receivedBytes = receivedBytes;
    this.hasMessage = false;
    return isPartial;
  }

  /** Returns true if the caller must send a ping now, and report its pong. */
  beginPing(nowMs: number): boolean {
    if (this.#pingAtMs !== undefined) return false;
    const bytes = this.sentBytes + this.#receivedBytes;
    if (bytes - this.#bytesAtPing < MEASURED_BYTES) {
      this.#delayMs = 0;
      return false;
    }
    this.#bytesAtPing = bytes;
    this.#pingAtMs = nowMs;
    return true;
  }

  onPong(nowMs: number): void {
    this.#delayMs = nowMs - (this.#pingAtMs ?? nowMs);
    this.#pingAtMs = undefined;
  }

  isCongested(nowMs: number, heardMs: number, roundTripMs: number): boolean {
    const delayMs = Math.max(this.#delayMs, heardMs - (this.#pingAtMs ?? heardMs));
    return delayMs > QUEUE_MS + 2 * roundTripMs && nowMs - heardMs < SILENCE_MS;
  }
}
