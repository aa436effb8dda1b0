import type { ByteView } from '@flotilla/base';
import { META_PAGES, u64At } from './page.ts';
import { corruptPage } from './page-file.ts';

/** One B+tree as of one commit. */
export interface Tree {
  /** The main table lists the named tables. Keys of the free list are integers and do not sort as bytes. */
  readonly role: 'main' | 'named' | 'free-list';
  readonly root: number;
  /** 0 if the tree is empty. */
  readonly depth: number;
  readonly entries: number;
  readonly pages: LivePages;
}

export const TREE_RECORD_BYTES = 48;
const TreeField = {
  flags: 4,
  depth: 6,
  entries: 32,
  root: 40,
} as const;
const DEPTH_MAX = 32;
/** Flags that change how LMDB orders keys and values. The free list keeps the flags of the environment beside them. */
const ORDER_FLAGS = 0x7e;
const INTEGER_KEYS = 0x08;

export function rootAt(view: ByteView, at: number): number {
  return u64At(view, at + TreeField.root);
}

/** Decodes the `MDB_db` record at `at`, which was read from page `source`. Throws `CorruptionError`. */
export function decodeTree(
  view: ByteView,
  at: number,
  source: number,
  role: Tree['role'],
  pages: LivePages,
): Tree {
  const flags = view.getUint16(at + TreeField.flags, true);
  const depth = view.getUint16(at + TreeField.depth, true);
  const entries = u64At(view, at + TreeField.entries);
  const isEmpty = view.getBigInt64(at + TreeField.root, true) === -1n;
  const hasValidFlags = role === 'free-list' ? (flags & ORDER_FLAGS) === INTEGER_KEYS : flags === 0;
  if (!hasValidFlags || depth > DEPTH_MAX || isEmpty !== (depth === 0) || isEmpty !== (entries === 0)) {
    throw corruptPage(source, 'has an invalid table descriptor');
  }
  return { role, root: rootAt(view, at), depth, entries, pages };
}

/** The pages that a commit may refer to. A freed page keeps its old contents, valid checksums included. */
export class LivePages {
  /** ID of the commit's transaction. */
  readonly transaction: number;
  readonly #count: number;
  readonly #free: Uint8Array;

  constructor(transaction: number, count: number) {
    this.transaction = transaction;
    this.#count = count;
    this.#free = new Uint8Array(Math.ceil(count / 8));
  }

  markFree(first: number, count: number): void {
    for (let page = first, end = Math.min(first + count, this.#count); page < end; page++) {
      this.#free[page >>> 3] = (this.#free[page >>> 3] as number) | (1 << (page & 7));
    }
  }

  /** Throws `CorruptionError` unless all of these pages are in use. */
  check(first: number, count: number): void {
    if (first < META_PAGES || first + count > this.#count)
      throw corruptPage(first, 'is referenced but does not exist');
    for (let page = first; page < first + count; page++) {
      const isFree = ((this.#free[page >>> 3] as number) & (1 << (page & 7))) !== 0;
      if (isFree) throw corruptPage(page, 'is referenced but on the free list');
    }
  }
}
