import type { Socket as NetSocket } from 'node:net';
import type { TrustLevel } from '@flotilla/ports';
import type { WebSocket } from 'ws';
import type { ArrivingRequests, Sender } from './arriving-requests.ts';
import type { Credit } from './credit.ts';
import type { LoopTurns } from './loop-turns.ts';
import type { SharedRateLimit } from './shared-rate-limit.ts';

export interface ReadThrottleOptions {
  readonly turns: LoopTurns;
  /** Undefined for a peer, of which there are few. */
  readonly arriving: ArrivingRequests | undefined;
  /** Maximum bytes read from one socket per turn, so that one sender cannot starve the others. */
  readonly turnBytesMax: number;
  /** The rate limit shared by unauthenticated connections. */
  readonly unauthenticatedLimit: SharedRateLimit;
  /** Bytes that an unauthenticated connection may send before that limit applies. */
  readonly freeBytes: number;
  /** The rate limit shared by connections with the right cluster ID but no recent valid request. */
  readonly identifiedLimit: SharedRateLimit;
  /** The initial burst of such a connection, so that its first batch does not wait behind others. */
  readonly credit: Credit;
  /** Bytes that a client may send between valid requests: several requests of the maximum size. */
  readonly customerBytes: number;
  /**
   * Maximum total time that a socket may be throttled between valid requests. A paused socket does not detect
   * a disconnect, so an attack would otherwise accumulate sockets that each hold a partial message.
   */
  readonly waitMsMax: number;
}

/** Pauses and resumes reading from one socket. While it is paused, TCP applies backpressure to the sender. */
export class ReadThrottle implements Sender {
  readonly #ws: WebSocket;
  readonly #options: ReadThrottleOptions;
  readonly disconnect: (why: string) => void;
  #rateLimit: SharedRateLimit;
  #grantedBytes: number;
  /** The advance granted to this connection; cleared by its first valid request. */
  #advanceBytes = 0;
  #turn = 0;
  #turnBytes = 0;
  #waitedMs = 0;
  /** What has arrived of the current message. */
  #partBytes = 0;
  /** The frames that the current chunk has completed. */
  #completedBytes = 0;
  #wait: { readonly sinceMs: number; readonly timer: NodeJS.Timeout } | undefined;
  readonly #granted = (bytes: number): void => {
    this.#endWait();
    this.#grantedBytes += bytes;
    this.resume();
  };

  constructor(
    ws: WebSocket,
    stream: NetSocket,
    options: ReadThrottleOptions,
    disconnect: (why: string) => void,
  ) {
    this.disconnect = disconnect;
    this.#ws = ws;
    this.#options = options;
    this.#rateLimit = options.unauthenticatedLimit;
    this.#grantedBytes = options.freeBytes;
    stream.on('data', (chunk: Buffer) => this.#onData(chunk.length));
    ws.once('close', () => this.#onClose());
    ws.once('error', () => this.#onClose());
  }

  vouch(standing: TrustLevel): void {
    const { identifiedLimit, credit, customerBytes } = this.#options;
    // Repeating the cluster ID does not earn another advance.
    if (standing === 'guest' && this.#rateLimit === identifiedLimit) return;
    const wasWaiting = this.#endWait();
    this.#waitedMs = 0;
    this.#rateLimit = identifiedLimit;
    this.#advanceBytes = standing === 'guest' ? credit.advance(performance.now()) : 0;
    const bytes = { guest: this.#advanceBytes, customer: customerBytes, member: Number.POSITIVE_INFINITY }[
      standing
    ];
    this.#grantedBytes = Math.max(this.#grantedBytes, bytes);
    if (wasWaiting) this.resume();
  }

  pause(): void {
    this.#ws.pause();
  }

  get awaitsTurn(): boolean {
    return this.#options.arriving?.isPaused(this) === true;
  }

  /** Reads again, unless the socket waits for a rate limit or for its turn. */
  resume(): void {
    if (this.#wait === undefined && !this.awaitsTurn) this.#ws.resume();
  }

  /** Called for each whole message, before this class sees the chunk that has completed it. */
  received(bytes: number): void {
    // The header of a masked frame.
    this.#completedBytes += bytes + (bytes < 126 ? 6 : bytes < 65_536 ? 8 : 14);
  }

  #beginWait(): void {
    if (this.#wait !== undefined) return;
    const { waitMsMax } = this.#options;
    const leftMs = Math.max(0, waitMsMax - this.#waitedMs);
    const why = `it was throttled for ${waitMsMax} ms without sending a valid request`;
    this.#wait = { sinceMs: performance.now(), timer: setTimeout(this.disconnect, leftMs, why) };
    this.#rateLimit.request(this.#granted);
  }

  /** Returns false if the socket was not waiting. */
  #endWait(): boolean {
    if (this.#wait === undefined) return false;
    clearTimeout(this.#wait.timer);
    this.#waitedMs += performance.now() - this.#wait.sinceMs;
    this.#wait = undefined;
    this.#rateLimit.cancel(this.#granted);
    return true;
  }

  #onClose(): void {
    this.#options.arriving?.release(this);
    this.#endWait();
    const spentBytes = this.#advanceBytes - Math.max(0, this.#grantedBytes);
    if (spentBytes > 0) this.#options.credit.recordLoss(spentBytes, performance.now());
    this.#advanceBytes = 0;
  }

  #onData(bytes: number): void {
    const { turns, turnBytesMax, arriving } = this.#options;
    const ws = this.#ws;
    const turn = turns.now();
    this.#turnBytes = this.#turn === turn ? this.#turnBytes + bytes : bytes;
    this.#turn = turn;
    this.#grantedBytes -= bytes;
    if (this.#grantedBytes < 0) {
      // Pause even if already paused: after an error, ws resumes reading to see the peer's close. Such a
      // socket can wait for the close timeout instead.
      ws.pause();
      if (ws.readyState === ws.OPEN) this.#beginWait();
    } else if (this.#turnBytes >= turnBytesMax && !ws.isPaused && arriving?.hasTurn(this) !== true) {
      ws.pause();
      setImmediate(() => this.resume());
    }
    this.#countPart(bytes);
  }

  #countPart(chunkBytes: number): void {
    const { arriving } = this.#options;
    let bytes = this.#partBytes + chunkBytes;
    if (this.#completedBytes > 0) {
      if (this.#partBytes > 0) arriving?.release(this);
      // The next message began in this chunk. The headers of fragments and control frames must not add up.
      bytes = Math.max(0, Math.min(bytes - this.#completedBytes, chunkBytes));
      this.#completedBytes = 0;
    }
    this.#partBytes = bytes;
    if (bytes > 0 && this.#ws.readyState === this.#ws.OPEN) arriving?.hold(this, bytes);
  }
}
