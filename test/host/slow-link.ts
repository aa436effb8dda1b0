import { Fifo, type VirtualTime } from '@flotilla/base';
import type { Urgency } from '@flotilla/ports';

/**
 * One direction of a bandwidth-limited link. Sends one frame at a time, urgent frames first, like the peer
 * mesh.
 */
export class SlowLink {
  queuedBytes = 0;
  queuedBytesMost = 0;
  /** Total bytes offered, including those dropped because the queue was full. */
  offeredBytes = 0;
  droppedBytes = 0;
  readonly #time: VirtualTime;
  readonly #bytesPerMs: number;
  readonly #queueBytesMax: number;
  readonly #waiting: Record<Urgency, Fifo<{ bytes: number; passed: () => void }>> = {
    urgent: new Fifo(),
    normal: new Fifo(),
  };

  constructor(time: VirtualTime, bytesPerSecond: number, queueBytesMax: number) {
    this.#time = time;
    this.#bytesPerMs = bytesPerSecond / 1000;
    this.#queueBytesMax = queueBytesMax;
  }

  /** False if the queue is full. */
  push(bytes: number, urgency: Urgency, passed: () => void): boolean {
    this.offeredBytes += bytes;
    if (urgency === 'normal' && this.queuedBytes + bytes > this.#queueBytesMax) {
      this.droppedBytes += bytes;
      return false;
    }
    const wasIdle = this.queuedBytes === 0;
    this.#waiting[urgency].push({ bytes, passed });
    this.queuedBytes += bytes;
    this.queuedBytesMost = Math.max(this.queuedBytesMost, this.queuedBytes);
    if (wasIdle) this.#sendNext();
    return true;
  }

  #sendNext(): void {
    const frame = this.#waiting.urgent.shift() ?? this.#waiting.normal.shift();
    if (frame === undefined) return;
    this.#time.set(frame.bytes / this.#bytesPerMs, () => {
      this.queuedBytes -= frame.bytes;
      frame.passed();
      this.#sendNext();
    });
  }
}
