import type { Socket as NetSocket } from 'node:net';
import type { TrustLevel } from '@flotilla/ports';
import type { WebSocket } from 'ws';
import type { Credit } from './credit.ts';
import type { LoopTurns } from './loop-turns.ts';
import type { SharedRateLimit } from './shared-rate-limit.ts';

export interface ReadThrottleOptions {
  readonly turns: LoopTurns;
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
export class ReadThrottle {
  readonly #ws: WebSocket;
  readonly #options: ReadThrottleOptions;
  readonly #waitedTooLong: () => void;
  #rateLimit: SharedRateLimit;
  #grantedBytes: number;
  /** The advance granted to this connection; cleared by its first valid request. */
  #advanceBytes = 0;
  #turn = 0;
  #turnBytes = 0;
  #waitedMs = 0;
  #wait: { readonly sinceMs: number; readonly timer: NodeJS.Timeout } | undefined;
  readonly #granted = (bytes: number): void => {
    this.#endWait();
    this.#grantedBytes += bytes;
    this.#ws.resume();
  };

  constructor(ws: WebSocket, stream: NetSocket, options: ReadThrottleOptions, waitedTooLong: () => void) {
    this.#waitedTooLong = waitedTooLong;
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
    if (wasWaiting) this.#ws.resume();
  }

  #beginWait(): void {
    if (this.#wait !== undefined) return;
    const leftMs = Math.max(0, this.#options.waitMsMax - this.#waitedMs);
    this.#wait = { sinceMs: performance.now(), timer: setTimeout(this.#waitedTooLong, leftMs) };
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
    this.#endWait();
    const spentBytes = this.#advanceBytes - Math.max(0, this.#grantedBytes);
    if (spentBytes > 0) this.#options.credit.recordLoss(spentBytes, performance.now());
    this.#advanceBytes = 0;
  }

  #onData(bytes: number): void {
    const { turns, turnBytesMax } = this.#options;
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
    } else if (this.#turnBytes >= turnBytesMax && !ws.isPaused) {
      ws.pause();
      setImmediate(() => ws.resume());
    }
  }
}
