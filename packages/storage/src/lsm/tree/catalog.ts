/**
 * The catalog names the slices of the current version, and its commit is the only commit point of the state.
 *
 * Each slice is one entry, whose key is the hash of its value. The root entry holds the sum of all those hashes, so a
 * changed, lost, stale or additional entry is detected. A commit writes only the slices that changed.
 */
import {
  CorruptionError,
  compareBytes,
  equalBytes,
  NewerFormatError,
  Reader,
  viewOf,
  Writer,
  Xxh64,
} from '@flotilla/base';
import { BOUND_BYTES_MAX } from '../keys.ts';
import type { CatalogEntry, CommitCatalog } from '../ports.ts';
import { TableFormat, type TableInfo } from '../table/format.ts';
import type { Slice, SortedRun, Version } from './version.ts';

const FORMAT = 1;
const ROOT_KEY = Uint8Array.of(0);
const HASH_BYTES = 8;

const hasher = new Xxh64();

interface Contents {
  readonly version: Version;
  readonly lastNumber: number;
  readonly sum: bigint;
}

export function emptyCatalog(): CatalogEntry[] {
  return [{ key: ROOT_KEY, value: encodeRoot(0, 0n) }];
}

/** Verifies the entries as a whole. Throws `CorruptionError`. */
export function decodeCatalog(entries: readonly CatalogEntry[]): Contents {
  const root = entries.find(({ key }) => equalBytes(key, ROOT_KEY))?.value;
  if (root === undefined) throw corrupt('its root entry is missing');
  if (!equalBytes(hashOf(root.subarray(0, -HASH_BYTES)), root.subarray(-HASH_BYTES)))
    throw corrupt('its root entry has a wrong checksum');
  const from = new Reader(root);
  const format = from.u8();
  if (format !== FORMAT)
    throw new NewerFormatError(`the state has catalog format ${format}: a newer version wrote it`, {
      format,
    });
  const slices = entries.filter(({ value }) => value !== root);
  const values = slices.map(({ key, value }) => {
    if (value === undefined || !equalBytes(key, hashOf(value)))
      throw corrupt('an entry has a wrong checksum');
    return value;
  });
  const lastNumber = from.u53();
  const sum = BigInt.asUintN(64, sumOf(slices));
  if (!equalBytes(root, encodeRoot(lastNumber, sum))) throw corrupt('an entry is missing or out of date');
  return { version: decodeVersion(values), lastNumber, sum };
}

export class Catalog {
  #version: Version;
  #lastNumber: number;
  #sum: bigint;
  readonly #commit: CommitCatalog;

  /** Throws `CorruptionError`. */
  constructor(entries: readonly CatalogEntry[], commit: CommitCatalog) {
    const { version, lastNumber, sum } = decodeCatalog(entries);
    this.#version = version;
    this.#lastNumber = lastNumber;
    this.#sum = sum;
    this.#commit = commit;
  }

  /** As of the last commit. */
  get version(): Version {
    return this.#version;
  }

  /** A number for a new table or run. None that a committed version has used is returned again. */
  nextNumber(): number {
    return ++this.#lastNumber;
  }

  /** Makes a version durable. The tables of `next` must be durable. One call at a time, and none after a failure. */
  commit(next: Version, done: (failure: Error | undefined) => void): void {
    const removed = missingFrom(next, this.#version).map((value) => ({
      key: hashOf(value),
      value: undefined,
    }));
    const added = missingFrom(this.#version, next).map((value) => ({ key: hashOf(value), value }));
    this.#sum = BigInt.asUintN(64, this.#sum - sumOf(removed) + sumOf(added));
    this.#commit(
      [...removed, ...added, { key: ROOT_KEY, value: encodeRoot(this.#lastNumber, this.#sum) }],
      (failure) => {
        if (failure === undefined) this.#version = next;
        done(failure);
      },
    );
  }
}

/** Encodes the root entry. Every format keeps the first byte and the trailing hash. */
function encodeRoot(lastNumber: number, sum: bigint): Uint8Array {
  const out = new Writer();
  out.u8(FORMAT);
  out.u53(lastNumber);
  out.u32(Number(sum & 0xffff_ffffn));
  out.u32(Number(sum >> 32n));
  out.raw(hashOf(out.bytes.subarray(0, out.length)));
  return out.finish();
}

function corrupt(problem: string): CorruptionError {
  return new CorruptionError(`the catalog of the state is corrupt: ${problem}`);
}

function hashOf(bytes: Uint8Array): Uint8Array {
  const hash = new Uint8Array(HASH_BYTES);
  const view = viewOf(hash);
  view.setUint32(0, hasher.hash(bytes), true);
  view.setUint32(4, hasher.high, true);
  return hash;
}

function sumOf(entries: readonly CatalogEntry[]): bigint {
  return entries.reduce((sum, { key }) => sum + viewOf(key).getBigUint64(0, true), 0n);
}

/** Encodes the slices of `version` that the same run of `other` lacks. */
function missingFrom(other: Version, version: Version): Uint8Array[] {
  return version.flatMap((run) => {
    if (other.includes(run)) return [];
    const known = new Set(other.find(({ id }) => id === run.id)?.slices);
    return run.slices.filter((slice) => !known.has(slice)).map((slice) => encodeSlice(run, slice));
  });
}

function encodeSlice({ id }: SortedRun, { from, to, start, end, table, usage }: Slice): Uint8Array {
  const out = new Writer();
  out.u53(id);
  out.bytes16(from);
  out.bytes16(to);
  out.u32(start);
  out.u32(end);
  out.u8(table?.format ?? 0);
  if (table !== undefined) {
    out.u53(table.number);
    for (const field of [table.salt, table.bytes, table.footerAt, table.entries, table.tombstones])
      out.u32(field);
  }
  if (usage !== undefined) {
    out.u53(usage.dataBytes);
    out.u53(usage.obsoleteBytes);
  }
  return out.finish();
}

function decodeVersion(values: readonly Uint8Array[]): Version {
  const runs = new Map<number, Slice[]>();
  for (const value of values) {
    const from = new Reader(value);
    const id = from.u53();
    const slices = runs.getOrInsert(id, []);
    slices.push({
      from: from.bytes16(BOUND_BYTES_MAX),
      to: from.bytes16(BOUND_BYTES_MAX),
      start: from.u32(),
      end: from.u32(),
      ...decodeSource(from),
    });
  }
  return [...runs]
    .map(([id, slices]) => ({
      id,
      slices: slices.sort((left, right) => compareBytes(left.from, right.from)),
    }))
    .sort((left, right) => right.id - left.id);
}

function decodeSource(from: Reader): Pick<Slice, 'usage' | 'table'> {
  const format = from.u8();
  if (format > TableFormat.compressed)
    throw new NewerFormatError(`the state has a table of format ${format}: a newer version wrote it`, {
      format,
    });
  const table = format === 0 ? undefined : decodeTable(from, format as TableFormat);
  const usage =
    format === TableFormat.compressed ? { dataBytes: from.u53(), obsoleteBytes: from.u53() } : undefined;
  return { usage, table };
}

function decodeTable(from: Reader, format: TableFormat): TableInfo {
  return {
    number: from.u53(),
    format,
    salt: from.u32(),
    bytes: from.u32(),
    footerAt: from.u32(),
    entries: from.u32(),
    tombstones: from.u32(),
  };
}
