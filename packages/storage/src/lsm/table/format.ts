/**
 * A table is an immutable file of sorted entries:
 *
 *     table   = section... footer
 *     section = (value block... data block)... index block
 *
 * An index block locates the data blocks of its section and holds a Bloom filter of their keys. The footer locates the
 * index blocks, and the catalog locates the footer. Every block ends with a CRC-32 whose seed depends on the table and
 * on the block's offset, so an intact block from another place is detected too.
 */
import { crc32 } from 'node:zlib';
import { CorruptionError, putU32 } from '@flotilla/base';

export const CHECKSUM_BYTES = 4;
/** The CRC-32 of any bytes followed by their own CRC-32. */
const CRC_RESIDUE = 0x2144df1c;

/** Format 2 adds compression, value blocks, and the size of the record that each entry replaces. It needs storage format 4. */
export const TableFormat = { plain: 1, compressed: 2 } as const;
export type TableFormat = (typeof TableFormat)[keyof typeof TableFormat];

export function tableFormatOf(storageFormat: number): TableFormat {
  return storageFormat >= 4 ? TableFormat.compressed : TableFormat.plain;
}

export interface BlockPlace {
  readonly offset: number;
  readonly bytes: number;
}

export interface TableIdentity {
  readonly number: number;
  readonly format: TableFormat;
  /** Random, so that a file from another store or an earlier start does not pass for this table. */
  readonly salt: number;
}

/** What the catalog records about a table. */
export interface TableInfo extends TableIdentity {
  readonly bytes: number;
  readonly footerAt: number;
  readonly entries: number;
  readonly tombstones: number;
}

/** Fills the last bytes of the block with its checksum. */
export function sealBlock(block: Uint8Array, { salt }: TableIdentity, offset: number): void {
  const end = block.length - CHECKSUM_BYTES;
  putU32(block, end, crc32(block.subarray(0, end), (salt ^ offset) >>> 0));
}

export function isIntactBlock(block: Uint8Array, { salt }: TableIdentity, offset: number): boolean {
  return block.length > CHECKSUM_BYTES && crc32(block, (salt ^ offset) >>> 0) === CRC_RESIDUE;
}

export function malformed(what: string): CorruptionError {
  return new CorruptionError(`${what} is malformed`);
}
