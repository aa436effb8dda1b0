import dns from 'node:dns';
import type { LookupFunction } from 'node:net';
import { performance, realTimers } from '../platform/real-timers.ts';

/** How long a late result stays usable. Well above the dial backoff; an older result may be stale. */
const LATE_RESULT_TTL_MS = 10_000;

type LookupCallback = Parameters<LookupFunction>[2];

interface Waiter {
  readonly callback: LookupCallback;
  readonly isWaiting: () => boolean;
}

/**
 * Makes a lookup start at another address of the preferred family for each `turn`. Node connects to the first address
 * that listens, so a store there that refuses the client would otherwise hide all others.
 */
export function rotated(lookup: LookupFunction, turn: number): LookupFunction {
  return (host, options, callback) =>
    lookup(host, options, (error, found, family) => {
      if (!Array.isArray(found)) return callback(error, found, family);
      const preferred = found.filter((each) => each.family === found[0]?.family);
      callback(error, [...new Set([...preferred.slice(turn % preferred.length), ...found])]);
    });
}

/**
 * DNS lookups for dials. Node runs two lookups at a time and cannot cancel them, so with a slow resolver one
 * lookup per dial would build an unbounded queue in which every result arrives too late. Each host therefore
 * has one lookup in flight, and a result that arrives after its dials gave up serves the next dial. Nothing
 * else is cached, because a store's address can change at any time.
 */
export class DnsLookups {
  readonly #waiters = new Map<string, Waiter[]>();
  readonly #late = new Map<string, { readonly result: Parameters<LookupCallback>; readonly atMs: number }>();

  /** The `lookup` of one dial. */
  of(isWaiting: () => boolean): LookupFunction {
    return (host, options, callback) => {
      const late = this.#late.get(host);
      this.#late.delete(host);
      if (late !== undefined && performance.now() - late.atMs <= LATE_RESULT_TTL_MS) {
        realTimers.nextTick(() => callback(...late.result));
        return;
      }
      const others = this.#waiters.get(host);
      this.#waiters.set(host, [...(others ?? []), { callback, isWaiting }]);
      if (others === undefined) dns.lookup(host, options, (...result) => this.#onResolved(host, result));
    };
  }

  #onResolved(host: string, result: Parameters<LookupCallback>): void {
    const waiting = (this.#waiters.get(host) ?? []).filter(({ isWaiting }) => isWaiting());
    this.#waiters.delete(host);
    const [error] = result;
    if (waiting.length === 0 && error === null) this.#late.set(host, { result, atMs: performance.now() });
    for (const { callback } of waiting) callback(...result);
  }
}
