import type { Socket as NetSocket } from 'node:net';
import { senderOf } from '../address.ts';
import type { WsTuning } from '../ws/tuning.ts';

/**
 * Enforces connection limits before any data is read, so an excess connection costs only an accept and a
 * close.
 *
 * A connection is pending until it upgrades to a WebSocket. At the limit the oldest pending connection is
 * evicted: a legitimate client upgrades within milliseconds, so idle connections cannot lock it out.
 */
export class ConnectionLimits {
  readonly #tuning: WsTuning;
  readonly #onRejected: (remoteAddress: string, why: string) => void;
  readonly #bySender = new Map<string, number>();
  /** In arrival order. Keyed by address and port, because TLS wraps the accepted socket in another object. */
  readonly #pending = new Map<string, NetSocket>();

  constructor(tuning: WsTuning, onRejected: (remoteAddress: string, why: string) => void) {
    this.#tuning = tuning;
    this.#onRejected = onRejected;
  }

  accept(stream: NetSocket): void {
    const remote = stream.remoteAddress ?? '';
    if (!this.#count(stream, remote)) {
      this.#onRejected(
        remote,
        `${this.#tuning.connectionsPerAddressMax} connections from its address are open`,
      );
      stream.destroy();
      return;
    }
    const key = keyOf(stream);
    this.#pending.set(key, stream);
    stream.once('close', () => {
      if (this.#pending.get(key) === stream) this.#pending.delete(key);
    });
    if (this.#pending.size <= this.#tuning.strangersMax) return;
    const [oldestKey, oldest] = this.#pending.entries().next().value as [string, NetSocket];
    this.#pending.delete(oldestKey);
    this.#onRejected(oldest.remoteAddress ?? '', `evicted by ${this.#tuning.strangersMax} newer connections`);
    oldest.destroy();
  }

  admitted(stream: NetSocket): void {
    this.#pending.delete(keyOf(stream));
  }

  closePending(): void {
    for (const stream of this.#pending.values()) stream.destroy();
  }

  /** Returns false if the source address is at its limit. */
  #count(stream: NetSocket, remote: string): boolean {
    const sender = senderOf(remote);
    if (sender === undefined) return true;
    const open = this.#bySender.get(sender) ?? 0;
    if (open >= this.#tuning.connectionsPerAddressMax) return false;
    this.#bySender.set(sender, open + 1);
    stream.once('close', () => {
      const left = (this.#bySender.get(sender) ?? 1) - 1;
      if (left === 0) this.#bySender.delete(sender);
      else this.#bySender.set(sender, left);
    });
    return true;
  }
}

function keyOf({ remoteAddress, remotePort }: NetSocket): string {
  return `${remoteAddress} ${remotePort}`;
}
