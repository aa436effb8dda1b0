import { Scratch, viewOf } from '@flotilla/base';
import { type OverflowReference, PAGE_HEADER_BYTES, Page, PageField, PageKind, u64At } from './page.ts';
import { corruptPage, type PageFile } from './page-file.ts';
import { SearchKey } from './search-key.ts';
import type { Tree } from './tree.ts';

/** Returned in place of a node index at either end of the tree. */
export const NO_NODE = -1;

export interface CursorOptions {
  /** Cached pages for each branch level; 1 by default. */
  readonly branchSlots?: number;
  /** Cached leaves; 1 by default. */
  readonly leafSlots?: number;
  /**
   * Whether to check the key order of every page too. LMDB depends on it; a read here depends only on the keys next
   * to it.
   */
  readonly isStrict?: boolean;
}

/** A cached page, identified by the pointer through which it was loaded and checked. */
class Slot extends Page {
  isLoaded = false;
  loadedNumber = 0;
  parent = 0;
  parentIndex = 0;
}

/**
 * Reads one committed B+tree and checks every page on the way. The cursor stands between two records. All moves throw
 * `CorruptionError`, after which the cursor must be positioned again.
 */
export class TreeCursor {
  readonly #file: PageFile;
  readonly #options: CursorOptions;
  /** A direct-mapped cache for each height, so that the pages of one path never evict each other. */
  readonly #slots: (Slot | undefined)[][] = [];
  readonly #path: Slot[] = [];
  /** For a branch, the child on the path; for the leaf, the record after the cursor. */
  readonly #indexes: number[] = [];
  readonly #overflow = new Scratch();
  readonly #target: SearchKey;
  readonly #tree: Tree;
  /** Valid levels of `#path`. */
  #levels = 0;

  constructor(file: PageFile, tree: Tree, options: CursorOptions = {}) {
    this.#file = file;
    this.#tree = tree;
    this.#options = options;
    this.#target = new SearchKey(file.pageBytes);
  }

  /** The page to which the result of `next` or `previous` refers. Valid until the cursor moves. */
  get leaf(): Page {
    return this.#page(this.#tree.depth - 1);
  }

  /** Moves before the first record at or after `key`; true if that record has exactly this key. */
  seek(key: Uint8Array): boolean {
    const { depth } = this.#tree;
    if (depth === 0) return false;
    this.#target.set(key);
    if (this.#levels < depth || !this.#spansTarget(this.leaf)) {
      for (let level = 0; level < depth - 1; level++)
        this.#indexes[level] = this.#firstAbove(this.#enter(level)) - 1;
      this.#enter(depth - 1);
    }
    const above = this.#firstAbove(this.leaf);
    const isExact = above > 0 && this.#target.compare(this.leaf, above - 1) === 0;
    this.#indexes[depth - 1] = isExact ? above - 1 : above;
    return isExact;
  }

  seekEnd(): void {
    this.#descend(0, false);
  }

  /** Steps over the next record and returns its index in `leaf`, or `NO_NODE`. */
  next(): number {
    const level = this.#tree.depth - 1;
    if (level < 0 || (this.#index(level) === this.leaf.count && !this.#changeLeaf(true))) return NO_NODE;
    const index = this.#index(level);
    this.#indexes[level] = index + 1;
    return index;
  }

  /** Steps over the previous record and returns its index in `leaf`, or `NO_NODE`. */
  previous(): number {
    const level = this.#tree.depth - 1;
    if (level < 0 || (this.#index(level) === 0 && !this.#changeLeaf(false))) return NO_NODE;
    const index = this.#index(level) - 1;
    this.#indexes[level] = index;
    return index;
  }

  /** Steps over all records. */
  *all(): Generator<number> {
    this.#descend(0, true);
    for (let index = this.next(); index !== NO_NODE; index = this.next()) yield index;
  }

  /** A plain lookup, for callers that can tell by themselves whether a value is missing. */
  get(key: Uint8Array): Uint8Array | undefined {
    return this.seek(key) ? this.value(this.next()) : undefined;
  }

  /** Returns a value, which is valid until the next call of this cursor. */
  value(index: number): Uint8Array {
    const { leaf } = this;
    const reference = leaf.overflow(index);
    return reference === undefined
      ? leaf.inlineValue(index)
      : this.#readOverflow(reference, leaf.valueBytes(index));
  }

  /** Checks that the overflow pages of the record, if it has any, belong to it. */
  checkOverflow(index: number): void {
    const reference = this.leaf.overflow(index);
    if (reference !== undefined) this.#readOverflow(reference, 0);
  }

  isLeafInOrder(): boolean {
    return this.#isInOrder(this.#tree.depth - 1);
  }

  #readOverflow({ number, transaction, pages }: OverflowReference, valueBytes: number): Uint8Array {
    this.#tree.pages.check(number, pages);
    const bytes = this.#overflow.take(PAGE_HEADER_BYTES + valueBytes);
    this.#file.read(number, bytes);
    const header = viewOf(bytes);
    const isExpected =
      u64At(header, PageField.number) === number &&
      u64At(header, PageField.transaction) === transaction &&
      header.getUint16(PageField.kind, true) === PageKind.overflow &&
      header.getUint32(PageField.overflowPages, true) === pages;
    if (!isExpected) throw corruptPage(number, 'is not the overflow page that its record refers to');
    return bytes.subarray(PAGE_HEADER_BYTES);
  }

  /**
   * Moves to the adjacent leaf, after checking the bounds of this one. A search that a corrupt separator or child
   * pointer has misdirected ends at the edge of a leaf. So the leaves on both sides of an edge must lie between
   * their separators before the cursor concludes that nothing is stored in between.
   */
  #changeLeaf(isForward: boolean): boolean {
    this.#checkLeafBounds();
    for (let level = this.#tree.depth - 2; level >= 0; level--) {
      const index = this.#index(level) + (isForward ? 1 : -1);
      if (index < 0 || index >= this.#page(level).count) continue;
      this.#indexes[level] = index;
      this.#descend(level + 1, isForward);
      this.#checkLeafBounds();
      return true;
    }
    return false;
  }

  #descend(from: number, isToStart: boolean): void {
    const { depth } = this.#tree;
    for (let level = from; level < depth; level++) {
      const { count } = this.#enter(level);
      const last = level === depth - 1 ? count : count - 1;
      this.#indexes[level] = isToStart ? 0 : last;
    }
    if (from === 0 && depth > 0) this.#checkLeafBounds();
  }

  #checkLeafBounds(): void {
    if (this.#tree.role === 'free-list' || this.#isInBounds(this.#tree.depth - 1)) return;
    this.#levels = this.#tree.depth - 1;
    throw corruptPage(this.leaf.number, 'holds keys outside the range that its parent assigns to it');
  }

  /** Loads the page to which the level above points. */
  #enter(level: number): Page {
    this.#levels = level;
    const parent = level === 0 ? 0 : this.#page(level - 1).loadedNumber;
    const parentIndex = level === 0 ? 0 : this.#index(level - 1);
    const number = level === 0 ? this.#tree.root : this.#page(level - 1).child(parentIndex);
    const slot = this.#slotOf(this.#tree.depth - 1 - level, number);
    this.#path[level] = slot;
    if (
      !slot.isLoaded ||
      slot.parent !== parent ||
      slot.parentIndex !== parentIndex ||
      slot.loadedNumber !== number
    ) {
      slot.isLoaded = false;
      this.#load(level, number);
      slot.isLoaded = true;
      slot.loadedNumber = number;
      slot.parent = parent;
      slot.parentIndex = parentIndex;
    }
    this.#levels = level + 1;
    return slot;
  }

  #slotOf(height: number, number: number): Slot {
    this.#slots[height] ??= Array.from({
      length: (height === 0 ? this.#options.leafSlots : this.#options.branchSlots) ?? 1,
    });
    const slots = this.#slots[height];
    const at = (number >>> 0) % slots.length;
    slots[at] ??= new Slot(this.#file.pageBytes);
    return slots[at];
  }

  #load(level: number, number: number): void {
    const page = this.#page(level);
    this.#tree.pages.check(number, 1);
    this.#file.read(number, page.bytes);
    page.verified.fill(0);
    const problem = this.#problem(level, number);
    if (problem !== undefined) throw corruptPage(number, problem);
  }

  #problem(level: number, number: number): string | undefined {
    const page = this.#page(level);
    const { depth, entries, role, pages } = this.#tree;
    const kind = level === depth - 1 ? PageKind.leaf : PageKind.branch;
    if (page.number !== number || page.kind !== kind) return 'has an invalid header';
    // Copy-on-write rewrites the parent of every page that it writes.
    const newest = level === 0 ? pages.transaction : this.#page(level - 1).transaction;
    if (page.transaction > newest) return 'is newer than the page that refers to it';
    if (!page.hasValidLayout(role === 'main'))
      return 'has an invalid entry count, node pointer or node header';
    if (depth === 1 && page.count !== entries) return 'does not have the entry count of its table';
    if (this.#options.isStrict === true && !this.#isInOrder(level)) return 'has keys out of order';
    return undefined;
  }

  #isInOrder(level: number): boolean {
    return this.#isInBounds(level) && this.#page(level).isSorted();
  }

  /** The first and last key of the page lie between the separators of all its ancestors. */
  #isInBounds(level: number): boolean {
    const page = this.#page(level);
    const first = page.firstKeyIndex;
    const last = page.count - 1;
    for (let above = 0; above < level && first <= last; above++) {
      const ancestor = this.#page(above);
      const index = this.#index(above);
      if (index > 0 && page.compareNodes(first, ancestor, index) < 0) return false;
      if (index + 1 < ancestor.count && page.compareNodes(last, ancestor, index + 1) >= 0) return false;
    }
    return true;
  }

  #spansTarget(leaf: Page): boolean {
    return this.#target.compare(leaf, leaf.count - 1) >= 0 && this.#target.compare(leaf, 0) <= 0;
  }

  /** Index of the first key above the target, by binary search. */
  #firstAbove(page: Page): number {
    let low = page.firstKeyIndex;
    let high = page.count;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#target.compare(page, middle) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #page(level: number): Slot {
    return this.#path[level] as Slot;
  }

  #index(level: number): number {
    return this.#indexes[level] as number;
  }
}
