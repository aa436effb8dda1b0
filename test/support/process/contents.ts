import { hash } from 'node:crypto';
import type { Db } from '@flotilla/client';

/** Returns a hash of the value of every key that does not expire, to compare two clusters. */
export async function lastingContents(db: Db, prefix = ''): Promise<Map<string, string>> {
  const contents = new Map<string, string>();
  for await (const { key, value, ttl } of db.scan({ prefix, withTtl: true }))
    if (ttl === Number.POSITIVE_INFINITY) contents.set(key, hash('sha256', value));
  return contents;
}
