import type { Clock } from '@flotilla/ports';

/** Negligible for a scraper, and about 100 times the cost of rendering. */
const AGE_MS_MAX = 100;

/**
 * Briefly caches an unauthenticated page that is expensive to render. One packet can pipeline about 2,000
 * requests, which Node delivers in a single turn.
 */
export class CachedPage {
  readonly #render: () => Promise<string>;
  readonly #clock: Clock;
  #page: Promise<string> | undefined;
  #madeAtMs = 0;

  constructor(render: () => Promise<string>, clock: Clock) {
    this.#render = render;
    this.#clock = clock;
  }

  get(): Promise<string> {
    const now = this.#clock.monoMs();
    if (this.#page === undefined || now - this.#madeAtMs >= AGE_MS_MAX) {
      this.#madeAtMs = now;
      this.#page = this.#render();
    }
    return this.#page;
  }
}
