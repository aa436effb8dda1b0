import dns from 'node:dns';
import type { LookupFunction } from 'node:net';

/** Well above the pause between two dials. A host that nobody dials for longer may have moved meanwhile. */
const KEPT_MS = 10_000;

type Tell = Parameters<LookupFunction>[2];

interface Asker {
  readonly tell: Tell;
  readonly isWaiting: () => boolean;
}

/**
 * Names for dials. Node runs two look-ups at a time, and cannot take one back when its dial gives up. If each dial had
 * its own, many peers and a slow resolver would make a queue that grows for ever, and every answer would be too late.
 * So a host has one look-up at a time, and an answer that nobody waited for serves the next dial. Nothing else is
 * kept: a store may have another address at any try.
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
