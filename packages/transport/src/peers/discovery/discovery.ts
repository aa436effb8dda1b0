import type { TimerId, Timers } from '@flotilla/ports';
import type { Backoff } from '../backoff.ts';
import type { Link } from '../link.ts';

/**
 * A seed's last response. `blank`: it is uninitialized, or is this store. `taken`: it belongs to a cluster,
 * or refused the handshake. `foreign`: it belongs to another cluster than this store. `unidentified`: it
 * accepts connections, but no handshake has reached its answer, so it may belong to a cluster.
 */
export type SeedResponse = 'none' | 'unidentified' | 'blank' | 'taken' | 'foreign';

export function responseOfRefusal(code: string): SeedResponse {
  if (code === 'self-connection') return 'blank';
  return code === 'wrong-cluster' ? 'foreign' : 'taken';
}

interface Seed {
  readonly address: string;
  readonly backoff: Backoff;
  answer: SeedResponse;
  /** Whether it accepted the last connection that has closed. */
  wasAccepted: boolean;
  link: Link | undefined;
  timer: TimerId | undefined;
}

/**
 * Fetches address books from seed addresses. A seed may resolve to different stores over time, including this
 * one, so a seed connection never becomes a peer link. The responding store is dialled again at its own
 * address.
 */
export class Discovery {
  readonly #timers: Timers;
  readonly #seeds: readonly Seed[];
  readonly #pollBackoff: Backoff;
  #nextPollMs: number | undefined;
  #isStopped = false;
  readonly #isNeeded: () => boolean;
  readonly #dial: (address: string) => Link;

  constructor(options: {
    readonly seeds: readonly string[];
    readonly timers: Timers;
    readonly makeBackoff: () => Backoff;
    /** The backoff between periodic polls of the seeds. */
    readonly pollBackoff: Backoff;
    readonly isNeeded: () => boolean;
    readonly dial: (address: string) => Link;
  }) {
    this.#timers = options.timers;
    this.#pollBackoff = options.pollBackoff;
    this.#isNeeded = options.isNeeded;
    this.#dial = options.dial;
    this.#seeds = [...new Set(options.seeds)].map((address) => ({
      address,
      backoff: options.makeBackoff(),
      answer: 'none',
      wasAccepted: false,
      link: undefined,
      timer: undefined,
    }));
  }

  /**
   * Dials every idle seed if discovery is still needed. A seed of another cluster is dialled in any case, so that both
   * stores report the mistake for as long as it lasts.
   */
  advance(): void {
    if (this.#isStopped) return;
    const isNeeded = this.#isNeeded();
    for (const seed of this.#seeds) {
      if (!isNeeded && seed.answer !== 'foreign') continue;
      if (seed.link !== undefined || seed.timer !== undefined) continue;
      seed.timer = this.#timers.set(seed.backoff.delayMs(), () => {
        seed.timer = undefined;
        if (seed.answer === 'foreign' || this.#isNeeded()) seed.link = this.#dial(seed.address);
        else seed.backoff.reset();
      });
    }
  }

  /**
   * Polls the seeds while a peer is unreachable: it may have moved, and know only this store's old address.
   * More often it is down, so polls are infrequent. They are also too far apart for refusals to stop this
   * store as a duplicate.
   */
  poll(nowMs: number, isAnyPeerDown: boolean): void {
    if (!isAnyPeerDown || this.#seeds.length === 0) {
      this.#pollBackoff.reset();
      this.#nextPollMs = undefined;
      return;
    }
    if (this.#nextPollMs !== undefined) {
      if (nowMs < this.#nextPollMs) return;
      for (const seed of this.#seeds) {
        if (seed.link !== undefined || seed.timer !== undefined) continue;
        // Periodic polls must not increase the backoff of on-demand discovery.
        seed.backoff.reset();
        seed.link = this.#dial(seed.address);
      }
    }
    this.#pollBackoff.failed();
    this.#nextPollMs = nowMs + this.#pollBackoff.delayMs();
  }

  /** Records the response if the link belongs to a seed. */
  recordResponse(link: Link, answer: SeedResponse): void {
    const seed = this.#seeds.find((candidate) => candidate.link === link);
    if (seed !== undefined) seed.answer = answer;
  }

  /** Returns the responses of all seeds except those at `addresses`. */
  responsesExcept(addresses: readonly (string | undefined)[]): readonly SeedResponse[] {
    return this.#seeds
      .filter(({ address }) => !addresses.includes(address))
      .map(({ answer, wasAccepted, link }) =>
        answer === 'none' && (wasAccepted || link?.wasAccepted) ? 'unidentified' : answer,
      );
  }

  /** Returns the seed that the link belonged to, if any. The seed is retried later if discovery is still needed. */
  closed(link: Link): Readonly<Pick<Seed, 'address' | 'answer'>> | undefined {
    const seed = this.#seeds.find((candidate) => candidate.link === link);
    if (seed === undefined) return undefined;
    seed.link = undefined;
    seed.wasAccepted = link.wasAccepted;
    // Successful attempts also increase the backoff: an immediate retry is unlikely to learn more.
    seed.backoff.failed();
    this.advance();
    return seed;
  }

  stop(): void {
    this.#isStopped = true;
    for (const seed of this.#seeds) {
      if (seed.timer !== undefined) this.#timers.clear(seed.timer);
      seed.timer = undefined;
      seed.link?.close('the store is stopping');
    }
  }
}
