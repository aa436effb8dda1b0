import { backoffMs } from '@flotilla/base';

const COOLDOWN_MS_MAX = 6 * 3_600_000;
/** Longer than the default scrub interval, so that corruption in consecutive passes counts as repeated. */
const FORGET_MS = 72 * 3_600_000;

interface History {
  readonly count: number;
  readonly lastAtMs: number;
}

/** Spaces out the rebuilds of each group, so that a failing disk is not refilled in a loop. */
export class RebuildCooldown {
  readonly #firstMs: number;
  readonly #byGid = new Map<number, History>();

  constructor(firstMs: number) {
    this.#firstMs = firstMs;
  }

  record(gid: number, nowMs: number): void {
    for (const [each, { lastAtMs }] of this.#byGid)
      if (nowMs - lastAtMs > FORGET_MS) this.#byGid.delete(each);
    this.#byGid.set(gid, { count: (this.#byGid.get(gid)?.count ?? 0) + 1, lastAtMs: nowMs });
  }

  remainingMs(gid: number, nowMs: number): number {
    const history = this.#byGid.get(gid);
    if (history === undefined) return 0;
    const cooldownMs = backoffMs(history.count - 1, this.#firstMs, COOLDOWN_MS_MAX);
    return Math.max(0, history.lastAtMs + cooldownMs - nowMs);
  }
}
