import type { Socket as NetSocket } from 'node:net';
import type { Standing } from '@flotilla/ports';
import type { WebSocket } from 'ws';
import type { Allowance } from './allowance.ts';
import type { Credit } from './credit.ts';
import type { LoopTurns } from './loop-turns.ts';

export interface IntakeRules {
  readonly turns: LoopTurns;
  /** Taken from one socket in a turn of the loop: who sends without end must not hold up the others. */
  readonly turnBytesMax: number;
  /** Shared by all who have not made sense yet, … */
  readonly strangers: Allowance;
  /** … after so many bytes that each may send without waiting for it. */
  readonly freeBytes: number;
  /** Shared by all who know the cluster, and have not asked for anything that can be answered, or not for long. */
  readonly guests: Allowance;
  /** What each of them may send at once, so that a first batch does not wait for those of others. */
  readonly credit: Credit;
  /** What a customer may send until its next request that can be answered: several of the largest size. */
  readonly customerBytes: number;
  /**
   * How long one may wait for shares in all, until it makes sense again. A socket that is not read does not notice that its
   * sender has gone, so those of an attack would pile up, each with the beginning of a message.
   */
  readonly waitMsMax: number;
}

/** Decides when one socket is read on. While it is not, the network slows its sender down. */
export class Intake {
  readonly #ws: WebSocket;
  readonly #rules: IntakeRules;
  readonly #waitedTooLong: () => void;
  #allowance: Allowance;
  #grantedBytes: number;
  /** What it got on credit, until it has shown that it was worth it. */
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

  constructor(ws: WebSocket, stream: NetSocket, rules: IntakeRules, waitedTooLong: () => void) {
    this.#waitedTooLong = waitedTooLong;
    this.#ws = ws;
    this.#rules = rules;
    this.#allowance = rules.strangers;
    this.#grantedBytes = rules.freeBytes;
    stream.on('data', (chunk: Buffer) => this.#took(chunk.length));
    ws.once('close', () => this.#leave());
    ws.once('error', () => this.#leave());
  }

  vouch(standing: Standing): void {
    const { guests, credit, customerBytes } = this.#rules;
    // Once: who only says again that it knows the cluster gets no more for it.
    if (standing === 'guest' && this.#allowance === guests) return;
    const wasWaiting = this.#endWait();
    this.#waitedMs = 0;
    this.#allowance = guests;
    this.#advanceBytes = standing === 'guest' ? credit.advance(performance.now()) : 0;
    const bytes = { guest: this.#advanceBytes, customer: customerBytes, member: Number.POSITIVE_INFINITY }[
      standing
    ];
    this.#grantedBytes = Math.max(this.#grantedBytes, bytes);
    if (wasWaiting) this.#ws.resume();
  }

  #beginWait(): void {
    if (this.#wait !== undefined) return;
    const leftMs = Math.max(0, this.#rules.waitMsMax - this.#waitedMs);
    this.#wait = { sinceMs: performance.now(), timer: setTimeout(this.#waitedTooLong, leftMs) };
    this.#allowance.ask(this.#granted);
  }

  /** False if it did not wait. */
  #endWait(): boolean {
    if (this.#wait === undefined) return false;
    clearTimeout(this.#wait.timer);
    this.#waitedMs += performance.now() - this.#wait.sinceMs;
    this.#wait = undefined;
    this.#allowance.leave(this.#granted);
    return true;
  }

  #leave(): void {
    this.#endWait();
    const spentBytes = this.#advanceBytes - Math.max(0, this.#grantedBytes);
    if (spentBytes > 0) this.#rules.credit.lose(spentBytes, performance.now());
    this.#advanceBytes = 0;
  }

  #took(bytes: number): void {
    const { turns, turnBytesMax } = this.#rules;
    const ws = this.#ws;
    const turn = turns.now();
    this.#turnBytes = this.#turn === turn ? this.#turnBytes + bytes : bytes;
    this.#turn = turn;
    this.#grantedBytes -= bytes;
    if (this.#grantedBytes < 0) {
      // Also while it is paused: after an error ws reads on, to see the other end close. This one may wait for its timeout.
      ws.pause();
      if (ws.readyState === ws.OPEN) this.#beginWait();
    } else if (this.#turnBytes >= turnBytesMax && !ws.isPaused) {
      ws.pause();
      setImmediate(() => ws.resume());
    }
  }
}
