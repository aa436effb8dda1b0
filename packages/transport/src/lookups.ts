import dns from 'node:dns';
import type { LookupFunction } from 'node:net';

/** How long a late result stays usable. Well above the dial backoff; an older result may be stale. */
const KEPT_MS = 10_000;

type Tell = Parameters<LookupFunction>[2];

interface Asker {
  readonly tell: Tell;
  readonly isWaiting: () => boolean;
}

/**
 * DNS lookups for dials. Node runs two lookups at a time and cannot cancel them, so with a slow resolver one
 * lookup per dial would build an unbounded queue in which every result arrives too late. Each host therefore
 * has one lookup in flight, and a result that arrives after its dials gave up serves the next dial. Nothing
 * else is cached, because a store's address can change at any time.
 */
export class Lookups {
  readonly #askers = new Map<string, Asker[]>();
  readonly #late = new Map<string, { readonly answer: Parameters<Tell>; readonly atMs: number }>();

  /** The `lookup` of one dial. */
  of(isWaiting: () => boolean): LookupFunction {
    return (host, options, tell) => {
      const late = this.#late.get(host);
      this.#late.delete(host);
      if (late !== undefined && performance.now() - late.atMs <= KEPT_MS) {
        process.nextTick(tell, ...late.answer);
        return;
      }
      const others = this.#askers.get(host);
      this.#askers.set(host, [...(others ?? []), { tell, isWaiting }]);
      if (others === undefined) dns.lookup(host, options, (...answer) => this.#answered(host, answer));
    };
  }

  #answered(host: string, answer: Parameters<Tell>): void {
    const waiting = (this.#askers.get(host) ?? []).filter(({ isWaiting }) => isWaiting());
    this.#askers.delete(host);
    const [error] = answer;
    if (waiting.length === 0 && error === null) this.#late.set(host, { answer, atMs: performance.now() });
    for (const { tell } of waiting) tell(...answer);
  }
}
