import { TokenBucket } from '@flotilla/base';

/** A limit expires after this time unless the target renews it. */
const LIMIT_TTL_MS = 5_000;
/** Exceeds the number of concurrent moves that all stores can run. */
const SHARDS_MAX = 1_024;

/**
 * Caps the debt of one write. Under a tiny limit meant for small appends, a large put would otherwise block
 * the shard's writers for minutes. The cap is this time or the debt under the first limit (the time needed to
 * copy the write), whichever is longer.
 */
const DEBT_SECONDS = 4;

interface Limit {
  readonly bucket: TokenBucket;
  readonly firstRate: number;
  untilMs: number;
}

/**
 * The key includes the group so that the shard's new owner, which this store may also lead, is not throttled.
 */
function limitKey(gid: number, shard: number): number {
  return gid * 65_536 + shard;
}

/**
 * Throttles writes to individual shards so that their moves can catch up. The leader rejects commands over
 * the shard's rate before proposing them, and clients retry shortly afterwards.
 */
export class WriteThrottle {
  /** Number of rejected writes. */
  refused = 0;
  readonly #now: () => number;
  readonly #limits = new Map<number, Limit>();
  readonly #admits = (shard: number, bytes: number): boolean => this.#admit(shard, bytes);
  /** When the last limit expires. Until then every batch is checked. */
  #untilMs = 0;
  /** The group and time of the batch being validated. */
  #gid = 0;
  #nowMs = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Returns the admission check for one batch of a group, or undefined if no shard is throttled. */
  admitsFor(gid: number): ((shard: number, bytes: number) => boolean) | undefined {
    if (this.#limits.size === 0) return undefined;
    this.#gid = gid;
    this.#nowMs = this.#now();
    if (this.#nowMs < this.#untilMs) return this.#admits;
    this.#limits.clear();
    return undefined;
  }

  /** Sets or renews a shard's write limit. Returns false if too many shards are throttled. */
  request(gid: number, shard: number, bytesPerSecond: number): boolean {
    const nowMs = this.#now();
    const rate = Math.max(1, bytesPerSecond);
    const name = limitKey(gid, shard);
    const limit = this.#limits.get(name);
    if (limit === undefined && this.#limits.size >= SHARDS_MAX) return false;
    this.#untilMs = nowMs + LIMIT_TTL_MS;
    if (limit === undefined) {
      this.#limits.set(name, {
        bucket: new TokenBucket(rate, nowMs),
        firstRate: rate,
        untilMs: this.#untilMs,
      });
    } else {
      limit.bucket.setRate(rate, nowMs);
      limit.untilMs = this.#untilMs;
    }
    return true;
  }

  #admit(shard: number, bytes: number): boolean {
    const name = limitKey(this.#gid, shard);
    const limit = this.#limits.get(name);
    if (limit === undefined) return true;
    if (this.#nowMs >= limit.untilMs) {
      this.#limits.delete(name);
      return true;
    }
    if (limit.bucket.allows(this.#nowMs)) {
      const seconds = Math.max(DEBT_SECONDS, bytes / limit.firstRate);
      limit.bucket.take(Math.min(bytes, limit.bucket.bytesPerSecond * seconds));
      return true;
    }
    this.refused++;
    return false;
  }
}
