import type { TimerId, Timers } from '@flotilla/ports';
import type { Backoff } from './backoff.ts';
import type { Link } from './link.ts';

/** What a seed last said. `blank` also if it is this very store; `taken` if it has a cluster, or turned us away. */
export type SeedAnswer = 'none' | 'blank' | 'taken';

interface Seed {
  readonly address: string;
  readonly backoff: Backoff;
  answer: SeedAnswer;
  link: Link | undefined;
  timer: TimerId | undefined;
}

/**
 * Asks addresses whose stores are unknown for their address book. A seed may be a name behind which
 * different stores answer at different times, also this one; so a seed never becomes a link: the store
 * that answers is dialled again under its own name once the book has it.
 */
export class Discovery {
  readonly #timers: Timers;
  readonly #seeds: readonly Seed[];
  readonly #rest: Backoff;
  #restsUntilMs: number | undefined;
  readonly #isNeeded: () => boolean;
  readonly #dial: (address: string) => Link;

  constructor(options: {
    readonly seeds: readonly string[];
    readonly timers: Timers;
    readonly makeBackoff: () => Backoff;
    /** Pauses between the questions of {@link beat}. */
    readonly rest: Backoff;
    readonly isNeeded: () => boolean;
    readonly dial: (address: string) => Link;
  }) {
    this.#timers = options.timers;
    this.#rest = options.rest;
    this.#isNeeded = options.isNeeded;
    this.#dial = options.dial;
    this.#seeds = [...new Set(options.seeds)].map((address) => ({
      address,
      backoff: options.makeBackoff(),
      answer: 'none',
      link: undefined,
      timer: undefined,
    }));
  }

  /** Dials every seed that is not being dialled, if anything is left to find out. */
  advance(): void {
    if (!this.#isNeeded()) return;
    for (const seed of this.#seeds) {
      if (seed.link !== undefined || seed.timer !== undefined) continue;
      seed.timer = this.#timers.set(seed.backoff.delayMs(), () => {
        seed.timer = undefined;
        if (this.#isNeeded()) seed.link = this.#dial(seed.address);
        else seed.backoff.reset();
      });
    }
  }

  /**
   * A store that is missed may live at a new address, on an island of stores that know only our old one. More often it
   * is dead, so the seeds are asked seldom: also too seldom for their refusals to make this store end as a twin.
   */
  beat(nowMs: number, missesAny: boolean): void {
    if (!missesAny || this.#seeds.length === 0) {
      this.#rest.reset();
      this.#restsUntilMs = undefined;
      return;
    }
    if (this.#restsUntilMs !== undefined) {
      if (nowMs < this.#restsUntilMs) return;
      for (const seed of this.#seeds) {
        if (seed.link !== undefined || seed.timer !== undefined) continue;
        // These questions must not slow down the first ones of a real need.
        seed.backoff.reset();
        seed.link = this.#dial(seed.address);
      }
    }
    this.#rest.failed();
    this.#restsUntilMs = nowMs + this.#rest.delayMs();
  }

  /** Notes the answer, if the link is one of ours. */
  answered(link: Link, answer: SeedAnswer): void {
    const seed = this.#seeds.find((candidate) => candidate.link === link);
    if (seed !== undefined) seed.answer = answer;
  }

  /** The answers of all seeds but those at these addresses. */
  answersBut(addresses: readonly (string | undefined)[]): readonly SeedAnswer[] {
    return this.#seeds.filter(({ address }) => !addresses.includes(address)).map(({ answer }) => answer);
  }

  /** True if the link was one of ours; the seed is tried again later if it is still needed. */
  closed(link: Link): boolean {
    const seed = this.#seeds.find((candidate) => candidate.link === link);
    if (seed === undefined) return false;
    seed.link = undefined;
    // An answer does not mean that the next one helps more, so every attempt counts towards the back-off.
    seed.backoff.failed();
    this.advance();
    return true;
  }

  stop(): void {
    for (const seed of this.#seeds) {
      if (seed.timer !== undefined) this.#timers.clear(seed.timer);
      seed.timer = undefined;
      seed.link?.close('the store is stopping');
    }
  }
}
