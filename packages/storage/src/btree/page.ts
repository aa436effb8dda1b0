import { type ByteView, viewOf } from '@flotilla/base';

/** The page layout of LMDB data version 2 on a 64-bit little-endian machine. */
export const PAGE_HEADER_BYTES = 24;
export const META_PAGES = 2;
/** 16 TiB with 4 KiB pages. A higher page number is taken for corruption. */
export const PAGES_MAX: number = 2 ** 32;
export const PageKind = { branch: 1, leaf: 2, overflow: 4, meta: 8 } as const;
export const PageField = {
  number: 0,
  transaction: 8,
  kind: 18,
  lower: 20,
  upper: 22,
  overflowPages: 20,
} as const;

const NODE_HEADER_BYTES = 8;
const NODE_FLAGS_AT = 4;
const NODE_KEY_BYTES_AT = 6;
const NodeFlags = { none: 0, overflow: 1, table: 2 } as const;
const OVERFLOW_REFERENCE_BYTES = 24;

/** Where a value lies that is too large for its leaf. */
export interface OverflowReference {
  readonly number: number;
  readonly transaction: number;
  readonly pages: number;
}

/** Reads a u64. Inexact above 2^53, where no valid page number, count or transaction ID lies. */
export function u64At(view: ByteView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32;
}

/** Scratch space of `hasValidLayout`: one flag for each even offset of the largest page. */
const nodeStarts = new Uint8Array(32_768);

/** A reusable copy of one branch or leaf page. Node accessors require `hasValidLayout`. */
export class Page {
  readonly bytes: Uint8Array;
  readonly view: ByteView;
  /** One flag per node, for the reader to remember verified checksums. Cleared when the page is loaded. */
  readonly verified: Uint8Array;
  /** Views are made from the buffer, which avoids the overhead of `subarray`. */
  readonly #buffer: ArrayBuffer;

  constructor(pageBytes: number) {
    const flags = pageBytes / NODE_HEADER_BYTES;
    this.#buffer = new ArrayBuffer(pageBytes + flags);
    this.bytes = new Uint8Array(this.#buffer, 0, pageBytes);
    this.view = viewOf(this.bytes);
    this.verified = new Uint8Array(this.#buffer, pageBytes, flags);
  }

  get number(): number {
    return u64At(this.view, PageField.number);
  }

  /** ID of the transaction that wrote the page. */
  get transaction(): number {
    return u64At(this.view, PageField.transaction);
  }

  get kind(): number {
    return this.#u16(PageField.kind);
  }

  get count(): number {
    return this.#u16(PageField.lower) >> 1;
  }

  /**
   * Whether the nodes of the page are laid out correctly. LMDB packs nodes without gaps from `upper` to the end of
   * the page, with exactly one pointer to each. A changed entry count, pointer or node size breaks this.
   * `holdsTables`: the page belongs to the main table.
   */
  hasValidLayout(holdsTables: boolean): boolean {
    const lower = this.#u16(PageField.lower);
    const upper = this.#u16(PageField.upper);
    if (lower === 0 || lower > upper || ((lower | upper) & 1) !== 0) return false;
    const end = this.bytes.length;
    const isLeaf = this.kind === PageKind.leaf;
    nodeStarts.fill(0, 0, end >> 1);
    let at = PAGE_HEADER_BYTES + upper;
    let nodes = 0;
    for (; at + NODE_HEADER_BYTES <= end; nodes++) {
      nodeStarts[at >> 1] = 1;
      const dataAt = at + NODE_HEADER_BYTES + this.#u16(at + NODE_KEY_BYTES_AT);
      const dataBytes = isLeaf ? this.#dataBytes(at, dataAt, holdsTables) : 0;
      if (dataBytes < 0 || dataAt + dataBytes > end) return false;
      at = (dataAt + dataBytes + 1) & ~1;
    }
    if (at !== end || nodes !== lower >> 1) return false;
    for (let index = 0; index < nodes; index++) {
      const node = this.#nodeAt(index);
      if ((node & 1) !== 0 || node >= end || nodeStarts[node >> 1] === 0) return false;
      nodeStarts[node >> 1] = 0;
    }
    return true;
  }

  /** LMDB ignores the key of the first node of a branch page. */
  get firstKeyIndex(): number {
    return this.kind === PageKind.branch ? 1 : 0;
  }

  isSorted(): boolean {
    for (let index = this.count - 1, first = this.firstKeyIndex; index > first; index--) {
      if (this.compareNodes(index - 1, this, index) >= 0) return false;
    }
    return true;
  }

  /** Negative if the key at `index` sorts before the `length` bytes at `otherAt`. */
  compare(index: number, other: ByteView, otherAt: number, length: number): number {
    const { view } = this;
    const node = this.#nodeAt(index);
    const ownAt = node + NODE_HEADER_BYTES;
    const ownLength = this.#u16(node + NODE_KEY_BYTES_AT);
    const shorter = Math.min(ownLength, length);
    let at = 0;
    while (at + 4 <= shorter && view.getInt32(ownAt + at, true) === other.getInt32(otherAt + at, true))
      at += 4;
    for (; at < shorter; at++) {
      const difference = view.getUint8(ownAt + at) - other.getUint8(otherAt + at);
      if (difference !== 0) return difference;
    }
    return ownLength - length;
  }

  compareNodes(index: number, other: Page, otherIndex: number): number {
    return this.compare(index, other.view, other.#keyAt(otherIndex), other.keyBytes(otherIndex));
  }

  keyBytes(index: number): number {
    return this.#u16(this.#nodeAt(index) + NODE_KEY_BYTES_AT);
  }

  /** Returns a view of a key. `keyBytes` overrides the stored key length. */
  key(index: number, keyBytes: number = this.keyBytes(index)): Uint8Array {
    return this.#viewAt(this.#keyAt(index), keyBytes);
  }

  valueBytes(index: number): number {
    return this.view.getUint32(this.#nodeAt(index), true);
  }

  /** Returns a view of an inline value. `keyBytes` overrides the stored key length. */
  inlineValue(index: number, keyBytes: number = this.keyBytes(index)): Uint8Array {
    return this.#viewAt(this.#keyAt(index) + keyBytes, this.valueBytes(index));
  }

  /** A view of an inline value from byte `from` on. */
  inlineValueFrom(index: number, from: number): Uint8Array {
    return this.#viewAt(this.#keyAt(index) + this.keyBytes(index) + from, this.valueBytes(index) - from);
  }

  /** Returns the reference to a value's overflow pages, or undefined if the value is inline. */
  overflow(index: number): OverflowReference | undefined {
    if (this.#u16(this.#nodeAt(index) + NODE_FLAGS_AT) !== NodeFlags.overflow) return undefined;
    return this.#referenceAt(this.#keyAt(index) + this.keyBytes(index));
  }

  isTable(index: number): boolean {
    return this.#u16(this.#nodeAt(index) + NODE_FLAGS_AT) === NodeFlags.table;
  }

  child(index: number): number {
    const node = this.#nodeAt(index);
    return this.view.getUint32(node, true) + this.#u16(node + NODE_FLAGS_AT) * 2 ** 32;
  }

  /** Bytes that follow the key of a leaf node; -1 if the node is invalid. */
  #dataBytes(node: number, dataAt: number, holdsTables: boolean): number {
    const flags = this.#u16(node + NODE_FLAGS_AT);
    const valueBytes = this.view.getUint32(node, true);
    if (flags === NodeFlags.none || (flags === NodeFlags.table && holdsTables)) return valueBytes;
    if (flags !== NodeFlags.overflow || dataAt + OVERFLOW_REFERENCE_BYTES > this.bytes.length) return -1;
    const { number, transaction, pages } = this.#referenceAt(dataAt);
    const isPlausible = number + pages < PAGES_MAX && transaction <= this.transaction;
    return isPlausible && PAGE_HEADER_BYTES + valueBytes <= pages * this.bytes.length
      ? OVERFLOW_REFERENCE_BYTES
      : -1;
  }

  #referenceAt(at: number): OverflowReference {
    const { view } = this;
    return { number: u64At(view, at), transaction: u64At(view, at + 8), pages: u64At(view, at + 16) };
  }

  /** Ends with the page, if a corrupt length points beyond it. */
  #viewAt(at: number, length: number): Uint8Array {
    const end = this.bytes.length;
    return at + length <= end ? new Uint8Array(this.#buffer, at, length) : this.bytes.subarray(at);
  }

  #nodeAt(index: number): number {
    return PAGE_HEADER_BYTES + this.#u16(PAGE_HEADER_BYTES + 2 * index);
  }

  #keyAt(index: number): number {
    return this.#nodeAt(index) + NODE_HEADER_BYTES;
  }

  #u16(at: number): number {
    return this.view.getUint16(at, true);
  }
}
