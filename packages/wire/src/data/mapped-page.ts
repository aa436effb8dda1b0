import { EMPTY_BYTES, putU53, type Reader, type Writer } from '@flotilla/base';
import { limits } from '../limits.ts';

/**
 * The result of a mapped scan, after its status:
 *
 *   count u32 · (entry's key bytes16 · entry's value bytes16)… · the record of each entry · the guard
 *
 * A record is version u53 · createVersion u53 · value bytes32. Version 0 means that it is absent. The entries come first,
 * because a store must end its scan before it can get a record.
 */

interface MappedRecord {
  /** 0 if the record is absent. */
  version: number;
  createVersion: number;
  value: Uint8Array;
}

/** An entry, with the fields of its record. */
interface MappedEntry extends MappedRecord {
  readonly key: Uint8Array;
  /** The value of the entry, which is the record's key without the prefix. */
  readonly name: Uint8Array;
}

export interface MappedPage {
  readonly entries: readonly MappedEntry[];
  readonly guard: MappedRecord;
}

/** Two lengths, and an absent record. */
const ENTRY_BYTES_MIN = 24;

/** The output then ends with `name`. */
export function writeMappedEntry(out: Writer, key: Uint8Array, name: Uint8Array): void {
  out.bytes16(key);
  out.bytes16(name);
}

/** The output then ends with `value`. */
export function writeMappedRecord(
  out: Writer,
  version: number,
  createVersion: number,
  value: Uint8Array,
): void {
  const at = out.reserve(20 + value.length);
  putU53(out.bytes, at, version);
  putU53(out.bytes, at + 8, createVersion);
  out.patchU32(at + 16, value.length);
  out.bytes.set(value, at + 20);
}

function readRecord(from: Reader, into: MappedRecord): MappedRecord {
  into.version = from.u53();
  into.createVersion = from.u53();
  into.value = from.bytes32(limits.valueBytes);
  return into;
}

/** Byte fields are views into the reader's bytes. */
export function readMappedPage(from: Reader): MappedPage {
  const entries: MappedEntry[] = [];
  for (let left = from.count(limits.mappedScanEntries, ENTRY_BYTES_MIN); left > 0; left--) {
    const key = from.bytes16(limits.keyBytes);
    entries.push({
      key,
      name: from.bytes16(limits.keyBytes),
      version: 0,
      createVersion: 0,
      value: EMPTY_BYTES,
    });
  }
  for (const entry of entries) readRecord(from, entry);
  return { entries, guard: readRecord(from, { version: 0, createVersion: 0, value: EMPTY_BYTES }) };
}
