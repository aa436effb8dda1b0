import { ConflictError, type Db } from '@flotilla/client';
import { CheckFailure } from '../checkers/failure.ts';
import type { ApiCluster } from './api-cluster.ts';
import type { Step } from './traffic.ts';

const TTL_MS_MIN = 5;
const TTL_MS_MAX = 300;
/** Log time is in whole milliseconds. */
const ROUNDING_MS = 2;

/** Writes a record with a short TTL, usually replaces it with `keepTtl`, and reads it before and after its expiry. */
export function expiringRecord(cluster: ApiCluster, db: Db): Step {
  let count = 0;
  return async (traffic, random) => {
    const key = `app/expiring/${++count}`;
    const ttl = TTL_MS_MIN + random.below(TTL_MS_MAX);
    const earliestMs = cluster.nowMs + ttl - ROUNDING_MS;
    await traffic.call('a put', () => db.put(key, 'first', { ttl }));
    const latestMs = cluster.nowMs + ttl + ROUNDING_MS;
    const kind = random.below(3);
    if (kind === 1) {
      await traffic
        .call('a put', () => db.put(key, 'second', { keepTtl: true, ifPresent: true }))
        .catch(ignoreConflict);
    } else if (kind === 2) {
      await traffic.call('a transaction', () =>
        db.transaction(async (tx) => {
          if ((await tx.get(key)) !== undefined) tx.put(key, 'second', { keepTtl: true });
          tx.put('app/expiring/count', `${count}`);
        }),
      );
    }
    const what = `${key}, with a TTL of ${ttl} ms${kind === 0 ? '' : ' that a later put kept'},`;
    for (const atMs of [earliestMs - random.below(20), latestMs + random.below(20)]) {
      await cluster.sleep(Math.max(0, atMs - cluster.nowMs));
      const lateMs = cluster.nowMs - latestMs;
      const record = await traffic.call('a get', () => db.get(key));
      if (record === undefined && cluster.nowMs < earliestMs)
        throw new CheckFailure(
          'expiry',
          `${what} was gone ${Math.ceil(earliestMs - cluster.nowMs)} ms early`,
        );
      if (record !== undefined && lateMs >= 0)
        throw new CheckFailure('expiry', `${what} was read ${Math.ceil(lateMs)} ms after its expiry`);
    }
  };
}

/** Ignores a conflict, which means that the record has already expired. */
function ignoreConflict(error: unknown): void {
  if (!(error instanceof ConflictError)) throw error;
}
