import { EMPTY_BYTES, equalBytes, startsWithBytes } from '@flotilla/base';
import type { KeyInfo, ScanRange } from '@flotilla/client';
import type { Clock } from '@flotilla/ports';
import { limits } from '@flotilla/wire';

const PAGE_ENTRIES = 50;
/** After this long, a page ends instead of starting another scan. */
const PAGE_MS = 2_000;

export interface KeyQuery {
  readonly prefix?: Uint8Array | undefined;
  /** The last key or folder of the previous page. */
  readonly after?: Uint8Array | undefined;
  /** Ends the name of a folder. Without it, there are no folders. */
  readonly delimiter?: Uint8Array | undefined;
}

interface PrefixRange extends ScanRange {
  readonly prefix: Uint8Array;
  readonly after?: Uint8Array;
}

export interface KeySource {
  keys(scan: PrefixRange & { readonly limit: number }): AsyncIterable<KeyInfo>;
}

interface Listing {
  readonly keys: readonly KeyInfo[];
  readonly folders: readonly Uint8Array[];
  readonly hasMore: boolean;
}

/**
 * Lists one page of the keys and folders directly under a prefix. If a scan ends inside a folder, the next one starts
 * after that folder. An entry therefore costs at most one short scan, however many keys it stands for.
 */
export async function listKeys(
  db: KeySource,
  query: KeyQuery,
  clock: Clock,
  signal: AbortSignal,
): Promise<Listing> {
  const keys: KeyInfo[] = [];
  const folders: Uint8Array[] = [];
  const endMs = clock.monoMs() + PAGE_MS;
  const limit = PAGE_ENTRIES + 1;
  for (let range = rangeAfter(query.after, query); ;) {
    const found = await Array.fromAsync(db.keys({ ...range, limit, withTtl: true, signal }));
    for (const info of found) {
      const folder = folderOf(info.keyBytes, query);
      if (folder !== undefined && equalBytes(folder, folders.at(-1) ?? EMPTY_BYTES)) continue;
      if (keys.length + folders.length === PAGE_ENTRIES) return { keys, folders, hasMore: true };
      if (folder === undefined) keys.push(info);
      else folders.push(folder);
    }
    if (found.length < limit) break;
    if (clock.monoMs() >= endMs) return { keys, folders, hasMore: true };
    range = rangeAfter(found.at(-1)?.keyBytes, query);
  }
  return { keys, folders, hasMore: false };
}

function folderOf(
  key: Uint8Array,
  { prefix = EMPTY_BYTES, delimiter = EMPTY_BYTES }: KeyQuery,
): Uint8Array | undefined {
  if (delimiter.length === 0 || !startsWithBytes(key, prefix)) return undefined;
  const at = Buffer.from(key).indexOf(delimiter, prefix.length);
  return at < 0 ? undefined : key.subarray(0, at + delimiter.length);
}

/** Returns the range that follows a key and its folder. */
function rangeAfter(after: Uint8Array | undefined, query: KeyQuery): PrefixRange {
  const { prefix = EMPTY_BYTES } = query;
  if (after === undefined) return { prefix };
  const folder = folderOf(after, query);
  if (folder === undefined) return { prefix, after };
  // Unlike a range from the end of the folder, the prefix keeps the scan in the shard of its hash tag.
  const lastKey = new Uint8Array(Math.max(folder.length, limits.keyBytes)).fill(0xff);
  lastKey.set(folder);
  return { prefix, after: lastKey };
}
