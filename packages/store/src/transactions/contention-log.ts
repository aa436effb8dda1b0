import { binaryText } from '@flotilla/base';
import { CONTENDED_KEYS_MAX, type ContendedKey, readContention } from '@flotilla/wire';
import { success } from '../admin/replies.ts';
import { controlReport } from '../admin/survey.ts';
import type { FeatureContext } from '../node/context.ts';

/** The log covers the current period and the one before it. */
const PERIOD_MS = 30_000;
const KEYS_MAX = 1_024;

type Counts = { -readonly [Field in keyof ContendedKey]: ContendedKey[Field] };

/** Serves the most contended keys of all stores that the caller may read. */
export function serveContention({ admin, surveys, codec }: FeatureContext, log: ContentionLog): void {
  const survey = surveys.define('contention', controlReport(codec, readContention), () => ({
    keys: log.keys(),
  }));
  admin.serveAtCaller('contention', ({ reply }, { access }) => {
    survey({}, (reports) => {
      const all = [...reports.values()].flatMap(({ keys }) => keys);
      reply(success({ keys: mostContended(all.filter(({ key }) => access.rights.read.has(key))) }));
    });
  });
}

/** Adds up the entries of each key, and returns the keys with the most waits. */
function mostContended(entries: readonly ContendedKey[]): ContendedKey[] {
  return [...Map.groupBy(entries, ({ key }) => binaryText(key)).values()]
    .map((ofKey) =>
      ofKey.reduce((sum, { key, waits, longestWaitMs }) => ({
        key,
        waits: sum.waits + waits,
        longestWaitMs: Math.max(sum.longestWaitMs, longestWaitMs),
      })),
    )
    .sort((left, right) => right.waits - left.waits)
    .slice(0, CONTENDED_KEYS_MAX);
}

/** Counts the recent waits for tickets on this store, by key. */
export class ContentionLog {
  readonly #now: () => number;
  #period = 0;
  #current = new Map<string, Counts>();
  #previous = new Map<string, Counts>();

  constructor(now: () => number) {
    this.#now = now;
  }

  waitBegan(key: Uint8Array): void {
    this.#countsOf(key).waits++;
  }

  waitEnded(key: Uint8Array, waitedMs: number): void {
    const counts = this.#countsOf(key);
    counts.longestWaitMs = Math.max(counts.longestWaitMs, Math.round(waitedMs));
  }

  keys(): ContendedKey[] {
    this.#rotate();
    return mostContended([...this.#previous.values(), ...this.#current.values()]);
  }

  #countsOf(key: Uint8Array): Counts {
    this.#rotate();
    const name = binaryText(key);
    let counts = this.#current.get(name);
    if (counts !== undefined) return counts;
    if (this.#current.size >= KEYS_MAX) {
      const sorted = [...this.#current].sort(([, left], [, right]) => right.waits - left.waits);
      this.#current = new Map(sorted.slice(0, KEYS_MAX / 2));
    }
    counts = { key, waits: 0, longestWaitMs: 0 };
    this.#current.set(name, counts);
    return counts;
  }

  #rotate(): void {
    const period = Math.floor(this.#now() / PERIOD_MS);
    if (period === this.#period) return;
    this.#previous = period === this.#period + 1 ? this.#current : new Map();
    this.#current = new Map();
    this.#period = period;
  }
}
