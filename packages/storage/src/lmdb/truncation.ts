import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { CorruptionError } from '@flotilla/base';
import { META_PAGES } from '../btree/page.ts';
import { type MetaPage, PAGE_BYTES_MIN, readMetaPage, u64At } from '../meta-pages.ts';

/** Offsets and flags of LMDB's page, node and tree records. */
const PAGE = { flagsAt: 18, pointerBytesAt: 20, headerBytes: 24, branch: 1 } as const;
const NODE = { flagsAt: 4, keyBytesAt: 6, headerBytes: 8, overflow: 1, tree: 2 } as const;
const TREE_ROOT_AT = 40;

/**
 * Throws `CorruptionError` if a page in use lies beyond the end of the file. It reads with system calls, because
 * touching such a page through a memory map kills the process with SIGBUS. Returns the bytes that a map must cover.
 */
export function checkFileLength(path: string): number {
  const fd = openSync(path, 'r');
  try {
    const { size } = fstatSync(fd);
    const meta = readMetaPage(fd);
    const expected = meta?.usedBytes ?? META_PAGES * PAGE_BYTES_MIN;
    // LMDB does not write pages that one transaction both allocates and frees, so an intact file can be short too.
    if (size >= expected || (meta !== undefined && containsAllTrees(fd, size, meta))) return expected;
    throw new CorruptionError(`${path} is truncated: it has ${size} bytes, expected at least ${expected}`, {
      file: path,
      size,
      expected,
    });
  } finally {
    closeSync(fd);
  }
}

function containsAllTrees(fd: number, size: number, { pageBytes, roots }: MetaPage): boolean {
  const pageCount = Math.floor(size / pageBytes);
  if (pageCount < META_PAGES) return false;
  const page = Buffer.alloc(pageBytes);
  const pending = [...roots];
  let visited = 0;
  for (let number = pending.pop(); number !== undefined; number = pending.pop()) {
    // The root of an empty tree is 2^64 - 1.
    if (!Number.isSafeInteger(number)) continue;
    // The second condition ends the walk if corrupt pages form a cycle.
    if (number >= pageCount || ++visited + pending.length > pageCount) return false;
    readSync(fd, page, 0, pageBytes, number * pageBytes);
    const { children, overflowEnd } = referencesOf(page);
    if (overflowEnd > size) return false;
    pending.push(...children);
  }
  return true;
}

/** The tree pages that a page points to, and the file offset at which its last overflow value ends. */
function referencesOf(page: Buffer): { readonly children: readonly number[]; readonly overflowEnd: number } {
  const isBranch = (page.readUInt16LE(PAGE.flagsAt) & PAGE.branch) !== 0;
  const children: number[] = [];
  let overflowEnd = 0;
  for (let pointer = 0; pointer < page.readUInt16LE(PAGE.pointerBytesAt); pointer += 2) {
    const node = PAGE.headerBytes + page.readUInt16LE(PAGE.headerBytes + pointer);
    const flags = page.readUInt16LE(node + NODE.flagsAt);
    const value = node + NODE.headerBytes + page.readUInt16LE(node + NODE.keyBytesAt);
    // A branch node starts with a 48-bit page number, a leaf node with the 32-bit size of its value.
    if (isBranch) children.push(page.readUIntLE(node, 6));
    else if (flags & NODE.tree) children.push(u64At(page, value + TREE_ROOT_AT));
    else if (flags & NODE.overflow) {
      const end = u64At(page, value) * page.length + PAGE.headerBytes + page.readUInt32LE(node);
      overflowEnd = Math.max(overflowEnd, end);
    }
  }
  return { children, overflowEnd };
}
