/** Finds the data blocks of a table whose footer or index is unreadable, by their checksums. */
import { CorruptionError, concatBytes, keyAfter } from '@flotilla/base';
import { ALL_KEYS } from '../keys.ts';
import type { ReadableFile, TableFiles } from '../ports.ts';
import { BLOCK_OVERHEAD_BYTES_MAX, BlockKind, contentsOf, headerOf, putBlock } from '../table/block.ts';
import { type BlockIndex, encodeIndex, type IndexedBlock } from '../table/block-index.ts';
import { emptyFilter, FILTER_LINE_BYTES } from '../table/bloom-filter.ts';
import { EntryCursor } from '../table/entries.ts';
import { CHECKSUM_BYTES, isIntactBlock, sealBlock, TableFormat, type TableInfo } from '../table/format.ts';
import { type TableReader, TableReaders } from '../table/table-reader.ts';
import { tablesOf, type Version } from '../tree/version.ts';

type Files = Pick<TableFiles, 'open'>;

const READ_BYTES = 4_096;
const ANY_KEY_FILTER = new Uint8Array(FILTER_LINE_BYTES).fill(0xff);

/** Gives each such table a new index and footer. They are in memory, and appear to follow the end of its file. */
export function withRebuiltIndexes(files: Files, version: Version): { files: Files; version: Version } {
  const rebuilt = new Map<number, { info: TableInfo; indexAt: number; appended: Uint8Array }>();
  const readers = new TableReaders(files, { indexCacheBytes: 0, blockCacheBytes: 0, openFilesMax: 1 });
  for (const table of tablesOf([version]).values()) {
    const blocks = locateBlocks(files, table, readers.of(table));
    readers.forget(table.number);
    if (blocks === undefined) continue;
    const index = indexBlock(encodeIndex(blocks, ANY_KEY_FILTER), table, table.bytes);
    const footerAt = table.bytes + index.length;
    const footer = indexBlock(
      encodeIndex([{ limit: ALL_KEYS.to, offset: table.bytes, bytes: index.length }]),
      table,
      footerAt,
    );
    const info = { ...table, footerAt, bytes: footerAt + footer.length };
    rebuilt.set(table.number, { info, indexAt: table.bytes, appended: concatBytes(index, footer) });
  }
  const open = (number: number): ReadableFile => {
    const file = files.open(number);
    const table = rebuilt.get(number);
    const read: ReadableFile['read'] = (into, offset) => {
      if (table === undefined || offset < table.indexAt) return file.read(into, offset);
      into.set(table.appended.subarray(offset - table.indexAt).subarray(0, into.length));
      return into.length;
    };
    return { read, close: () => file.close() };
  };
  const infoOf = (table: TableInfo | undefined) => table && (rebuilt.get(table.number)?.info ?? table);
  return {
    files: { open },
    version: version.map(({ id, slices }) => ({
      id,
      slices: slices.map((slice) => ({ ...slice, table: infoOf(slice.table) })),
    })),
  };
}

function indexBlock(contents: Uint8Array, table: TableInfo, offset: number): Uint8Array {
  const room = new Uint8Array(contents.length + BLOCK_OVERHEAD_BYTES_MAX);
  const block = room.subarray(0, putBlock(room, 0, contents, BlockKind.index, table.format));
  sealBlock(block, table, offset);
  return block;
}

export function unlessCorrupt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof CorruptionError) return undefined;
    throw error;
  }
}

/** Returns undefined if the table's own footer and indexes are intact. */
function locateBlocks(files: Files, table: TableInfo, reader: TableReader): IndexedBlock[] | undefined {
  const footer = unlessCorrupt(() => reader.footer());
  if (footer === undefined) return searchBlocks(files, table, 0, table.footerAt, ALL_KEYS.to);
  const places = blocksOf(footer);
  const sections = places.map((_, at) => unlessCorrupt(() => reader.section(footer, at)));
  if (!sections.includes(undefined)) return undefined;
  return places.flatMap(({ offset, limit }, at) => {
    const section = sections[at];
    const start = at === 0 ? 0 : footer.endOf(at - 1);
    return section === undefined ? searchBlocks(files, table, start, offset, limit) : blocksOf(section);
  });
}

function blocksOf(index: BlockIndex): IndexedBlock[] {
  return Array.from({ length: index.count }, (_, at) => ({
    limit: index.limitOf(at),
    offset: index.offsetOf(at),
    bytes: index.bytesOf(at),
  }));
}

/**
 * Finds the blocks of a section without its index. From the first bad block on, the keys up to `limit` get one block
 * that is too short to be valid, so their reads fail.
 */
function searchBlocks(
  files: Files,
  table: TableInfo,
  start: number,
  end: number,
  limit: Uint8Array,
): IndexedBlock[] {
  const contents = readablePart(files, table, start, end);
  const blocks: IndexedBlock[] = [];
  let [sectionAt, sectionEntries] = [0, 0];
  for (let offset = start; offset < end;) {
    const rest = contents.subarray(offset - start);
    const block = unlessCorrupt(() => firstDataBlock(rest, table, offset));
    if (block !== undefined) {
      blocks.push(block);
      sectionEntries += block.entries;
      offset += block.bytes;
      continue;
    }
    const otherBytes =
      table.format === TableFormat.plain
        ? plainIndexBytes(blocks.slice(sectionAt), sectionEntries)
        : otherBlockBytes(rest);
    if (!isIntactBlock(rest.subarray(0, otherBytes), table, offset))
      return [...blocks, { limit, offset, bytes: CHECKSUM_BYTES + 1 }];
    [sectionAt, sectionEntries] = [blocks.length, 0];
    offset += otherBytes;
  }
  return blocks;
}

/** Returns the size of an index. In format 1, the size of an index follows from the blocks of its section. */
function plainIndexBytes(blocks: readonly IndexedBlock[], entries: number): number {
  return entries === 0 ? 0 : encodeIndex(blocks, emptyFilter(entries)).length + CHECKSUM_BYTES;
}

function otherBlockBytes(rest: Uint8Array): number {
  const { kind, bytes } = headerOf(rest);
  return kind === BlockKind.data ? 0 : bytes;
}

function firstDataBlock(
  rest: Uint8Array,
  table: TableInfo,
  offset: number,
): (IndexedBlock & { entries: number }) | undefined {
  const entry = new EntryCursor();
  const isBlock = (bytes: number): boolean => isIntactBlock(rest.subarray(0, bytes), table, offset);
  const blockOf = (bytes: number) => ({
    limit: keyAfter(entry.key.subarray(0, entry.keyLength)),
    offset,
    bytes,
    entries: entry.index + 1,
  });
  if (table.format !== TableFormat.plain) {
    const { kind, bytes } = headerOf(rest);
    if (kind !== BlockKind.data || !isBlock(bytes)) return undefined;
    entry.reset(contentsOf(rest.subarray(0, bytes), table.format), table.format);
    while (entry.next());
    return blockOf(bytes);
  }
  entry.reset(contentsOf(rest, table.format), table.format);
  // Zeroed bytes decode as entries with empty keys.
  while (entry.next() && entry.keyLength > 0) {
    const bytes = entry.valueAt + Math.max(0, entry.valueLength) + CHECKSUM_BYTES;
    if (isBlock(bytes)) return blockOf(bytes);
  }
  return undefined;
}

/** Reads as much of a range of a table as it can. The bytes from the first failed read on are zero. */
function readablePart(files: Files, { number }: TableInfo, start: number, end: number): Uint8Array {
  const contents = new Uint8Array(end - start);
  let file: ReadableFile | undefined;
  try {
    file = files.open(number);
    for (let at = 0; at < contents.length; at += READ_BYTES)
      file.read(contents.subarray(at, at + READ_BYTES), start + at);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error;
  } finally {
    file?.close();
  }
  return contents;
}
