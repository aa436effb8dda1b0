import { Glob } from '../commands/glob.ts';
import { cursorOwner, pageOf } from '../commands/listing.ts';
import { isValidKey, storedKey, visibleKey } from '../databases.ts';
import type { WorkingSet } from '../execution/working-set.ts';
import { limits } from '../limits.ts';
import { ReplyError } from '../resp/reply.ts';
import type { Cursors } from '../server/cursors.ts';

/** A call of SCAN by a script, or without `limit`, of KEYS. */
export interface PageRequest {
  readonly database: number;
  readonly pattern: string;
  readonly cursor: string;
  readonly limit?: number;
}

/** The matching keys that follow `after`, up to and including `last`. An undefined bound is open. */
export interface Page {
  readonly keys: readonly string[];
  readonly after: string | undefined;
  readonly last: string | undefined;
  readonly cursor: string;
}

/** Each read costs a run of the script, so it is this many times as large as all earlier ones. */
const GROWTH = 4;

export function pageName(request: PageRequest): string {
  return JSON.stringify(request);
}

/** Returns the keys of a page as the uncommitted writes in `data` leave them. */
export function currentKeys(
  database: number,
  glob: Glob,
  { keys, after, last }: Page,
  data: WorkingSet,
): string[] {
  const current = new Set(keys);
  for (const [stored, { isChanged, value }] of data.entries) {
    const key = visibleKey(database, stored);
    if (!isChanged || key <= (after ?? '') || key > (last ?? key)) continue;
    if (!isValidKey(database, key) || storedKey(database, key) !== stored) continue;
    if (value === undefined) current.delete(key);
    else if (glob.matches(key)) current.add(key);
  }
  return [...current].sort();
}

/** Reads the pages for one script, in its transaction. */
export class PageReader {
  /** By `pageName`. A text is the error that the request gets. */
  readonly pages: Map<string, Page | string> = new Map();
  readonly #data: WorkingSet;
  readonly #cursors: Cursors;
  readonly #credential: string;
  /** The stored keys of the pages that the script has not received yet. */
  readonly #unread = new Set<string>();
  #read = 0;
  #examined = 0;

  constructor(data: WorkingSet, cursors: Cursors, credential: string) {
    this.#data = data;
    this.#cursors = cursors;
    this.#credential = credential;
  }

  /** Returns false if the script has examined more keys than a transaction can validate. */
  async read(request: PageRequest): Promise<boolean> {
    const { database, pattern, cursor } = request;
    const owner = cursorOwner(database, this.#credential);
    let after: string | undefined;
    try {
      if (cursor !== '0') after = this.#cursors.resume(owner, cursor);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      this.pages.set(pageName(request), error.message);
      return true;
    }
    const glob = new Glob(pattern);
    const grown = cursor === '0' ? 0 : Math.min(GROWTH * this.#examined, limits.scanCount);
    const limit = Math.max(request.limit ?? limits.transactionKeys + 1, grown);
    const found = await pageOf(this.#data.list, { database, prefix: glob.prefix, limit, after });
    this.#examined += Math.max(1, found.length);
    if (this.#examined > limits.transactionKeys) return false;
    const last = found[limit - 1];
    // The new cursor does not replace the given one, because the script may run again.
    const next = last === undefined ? '0' : this.#cursors.add(owner, last, '0');
    const page = { keys: found.filter((key) => glob.matches(key)), after, last, cursor: next };
    const keys = currentKeys(database, glob, page, this.#data);
    this.pages.set(pageName(request), { ...page, keys });
    for (const key of keys) this.#unread.add(storedKey(database, key));
    return true;
  }

  /**
   * Returns up to `room` listed keys to read along with `missing`. A script that fails on an absent value would otherwise
   * run once per key.
   */
  readAhead(missing: readonly string[], room: number): string[] {
    const listed = missing.filter((key) => this.#unread.delete(key)).length;
    const count = listed === 0 ? 0 : Math.min(room, GROWTH * this.#read);
    const further = [...this.#unread].slice(0, count);
    for (const key of further) this.#unread.delete(key);
    this.#read += listed + further.length;
    return further;
  }
}
