import { CorruptionError, viewOf } from '@flotilla/base';
import { MetaField, type MetaPage } from '../lmdb/meta-pages.ts';
import { TreeCursor } from './cursor.ts';
import { META_PAGES, PAGE_HEADER_BYTES, PAGES_MAX, PageField, PageKind, u64At } from './page.ts';
import { corruptPage, type PageFile } from './page-file.ts';
import { decodeTree, LivePages, rootAt, TREE_RECORD_BYTES, type Tree } from './tree.ts';

const DATA_VERSION = 2;

/** The named tables of a data file as of its latest commit. */
export class Commit {
  readonly #tables = new Map<string, Tree>();

  /** Reads and checks the meta pages, the free list and the main table. Throws `CorruptionError`. */
  constructor(file: PageFile) {
    const meta = latestMeta(file);
    const pages = new LivePages(meta.transaction, Math.min(meta.lastPage + 1, file.pageCount()));
    const freeList = decodeTree(meta.view, MetaField.freeList, meta.number, 'free-list', pages);
    const main = decodeTree(meta.view, MetaField.main, meta.number, 'main', pages);
    readFreeList(file, freeList, meta.lastPage);
    const roots = new Set([freeList.root, main.root]);
    const cursor = new TreeCursor(file, main, { isStrict: true });
    for (const index of cursor.all()) {
      const { leaf } = cursor;
      if (!leaf.isTable(index) || leaf.valueBytes(index) !== TREE_RECORD_BYTES) continue;
      const tree = decodeTree(viewOf(cursor.value(index)), 0, leaf.number, 'named', pages);
      if (tree.depth > 0) pages.check(tree.root, 1);
      if (tree.depth > 0 && roots.has(tree.root)) throw corruptPage(tree.root, 'is the root of two tables');
      roots.add(tree.root);
      this.#tables.set(String.fromCharCode(...leaf.key(index)), tree);
    }
  }

  tables(): Iterable<Tree> {
    return this.#tables.values();
  }

  /** Throws `CorruptionError` if there is no such table. LMDB would create an empty one. */
  table(name: string): Tree {
    const tree = this.#tables.get(`${name}\0`);
    if (tree !== undefined) return tree;
    throw new CorruptionError(`the data file is corrupt: table "${name}" is missing`, { table: name });
  }
}

/**
 * Returns the latest meta page, after checking it against the other. LMDB uses the meta page with the higher
 * transaction ID, so a changed ID would undo the last commit. Every commit also stamps its ID on a new root of the
 * main table, and the roots of the last two commits are never overwritten.
 */
function latestMeta(file: PageFile): MetaPage {
  const { latest, previous } = file.metaPages();
  checkHeader(latest);
  checkHeader(previous);
  const isConsistent =
    latest.transaction % META_PAGES === latest.number &&
    rootTransaction(file, latest) === latest.transaction &&
    rootTransaction(file, previous) !== latest.transaction + 1 &&
    latest.lastPage >= previous.lastPage &&
    latest.lastPage < PAGES_MAX;
  if (isConsistent) return latest;
  throw new CorruptionError('the data file is corrupt: its meta pages do not identify the latest commit');
}

function checkHeader({ number, view }: MetaPage): void {
  const isValid =
    view.getUint16(PageField.kind, true) === PageKind.meta &&
    view.getUint16(MetaField.version, true) === DATA_VERSION;
  if (!isValid) throw corruptPage(number, 'is not a meta page');
}

function rootTransaction(file: PageFile, meta: MetaPage): number | undefined {
  const root = rootAt(meta.view, MetaField.main);
  if (root >= file.pageCount()) return undefined;
  const header = new Uint8Array(PAGE_HEADER_BYTES);
  file.read(root, header);
  return u64At(viewOf(header), PageField.transaction);
}

/**
 * Reads LMDB's list of free pages. Each value is a count followed by 64-bit items: 0 (unused), a page number, or a
 * negated length and a first page.
 */
function readFreeList(file: PageFile, tree: Tree, lastPage: number): void {
  const cursor = new TreeCursor(file, tree);
  const invalid = (): CorruptionError => corruptPage(cursor.leaf.number, 'has an invalid free list');
  for (const index of cursor.all()) {
    const list = viewOf(cursor.value(index));
    const item = (at: number): number => {
      if (8 * at + 8 > list.byteLength) throw invalid();
      return list.getUint32(8 * at, true) + list.getInt32(8 * at + 4, true) * 2 ** 32;
    };
    const items = item(0);
    if (items < 0) throw invalid();
    for (let at = 1; at <= items; at++) {
      const value = item(at);
      if (value === 0) continue;
      const count = value < 0 ? -value : 1;
      const first = value < 0 ? item(++at) : value;
      if (first < META_PAGES || first + count > lastPage + 1) throw invalid();
      tree.pages.markFree(first, count);
    }
  }
}
