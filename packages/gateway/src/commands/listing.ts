import type { RangeOptions } from '@flotilla/client';
import { toBinary, toBytes } from '../binary.ts';
import { type StoredRange, storedKey, storedRanges, visibleKey } from '../databases.ts';
import { limits } from '../limits.ts';
import { int64, syntaxError } from './arguments.ts';

/** What SCAN on a connection and SCAN in a script have in common. */

export function parseScanOptions(words: readonly string[]): { pattern: string; limit: number; type: string } {
  let pattern = '*';
  let count = 10;
  let type = 'string';
  for (let at = 0; at < words.length; at += 2) {
    const name = words[at]?.toLowerCase();
    const value = words[at + 1];
    if (value === undefined) throw syntaxError();
    if (name === 'match') pattern = value;
    else if (name === 'type') type = value.toLowerCase();
    else if (name === 'count' && int64(value) > 0n) count = Number(value);
    else throw syntaxError();
  }
  return { pattern, limit: Math.min(count, limits.scanCount), type };
}

export function bytesOf(range: StoredRange): RangeOptions {
  return Object.fromEntries(Object.entries(range).map(([name, bound]) => [name, toBytes(bound)]));
}

export function cursorOwner(database: number, credential: string): string {
  return `${database} ${credential}`;
}

interface KeyQuery {
  readonly database: number;
  readonly prefix: string;
  readonly limit?: number;
  readonly after?: string | undefined;
}

/** Reads the stored keys of a range, from a client or from a transaction. */
export type KeySource = (
  range: RangeOptions & { readonly limit?: number; readonly after?: Uint8Array },
) => AsyncIterable<{ readonly keyBytes: Uint8Array }>;

/** The keys of a database that start with `prefix`, in order. */
export async function* keysOf(
  source: KeySource,
  { database, prefix, limit, after }: KeyQuery,
): AsyncGenerator<string> {
  const position = after === undefined ? {} : { after: toBytes(storedKey(database, after)) };
  let count = 0;
  for (const range of storedRanges(database, prefix)) {
    if (count === limit) return;
    const rest = limit === undefined ? {} : { limit: limit - count };
    for await (const { keyBytes } of source({ ...bytesOf(range), ...position, ...rest })) {
      count++;
      yield visibleKey(database, toBinary(keyBytes));
    }
  }
}

export function pageOf(source: KeySource, query: Required<KeyQuery>): Promise<string[]> {
  return Array.fromAsync(keysOf(source, query));
}
