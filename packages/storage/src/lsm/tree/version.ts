/**
 * The durable state is a list of sorted runs, newest first. A key's value is its entry in the first run that has one. A
 * run is a list of slices in key order, and a slice is the part of a table that lies in a key range.
 *
 * Slices make every change cheap and bounded. Releasing a range trims slices and rewrites no table. A merge of whole
 * runs proceeds in steps: each one trims a key range from its input runs and puts its output in the oldest of them. The
 * list is valid after every step, so an interrupted merge needs no recovery.
 */
import { compareBytes } from '@flotilla/base';
import type { KeyRange } from '../../key-range.ts';
import type { TableInfo } from '../table/format.ts';
import type { Extent, WrittenTable } from '../table/table-writer.ts';

/** `start` and `end` serve only for estimates of size. */
export interface Slice extends Extent {
  /** Undefined if the range is corrupt. Such a slice hides all older runs, and reads that reach it fail. */
  readonly table: TableInfo | undefined;
}

export interface SortedRun {
  /** A newer run has a higher ID. */
  readonly id: number;
  /** At least one slice, without overlaps. */
  readonly slices: readonly Slice[];
}

export type Version = readonly SortedRun[];

/** The runs with these IDs and all between them. */
export interface RunSpan {
  readonly newest: number;
  readonly oldest: number;
}

export const ALL_RUNS: RunSpan = { newest: Number.POSITIVE_INFINITY, oldest: 0 };

/** Replaces what some runs hold in a key range with slices in the oldest of these runs. */
export interface Edit {
  readonly runs: RunSpan;
  readonly range: KeyRange;
  readonly slices: readonly Slice[];
}

/** Estimates where a key lies in the file of a slice. */
export type Locate = (table: TableInfo, key: Uint8Array) => number | undefined;

export function slicesOf(written: WrittenTable | undefined): Slice[] {
  return written?.extents.map((extent) => ({ ...extent, table: written.info })) ?? [];
}

export function corruptSlice({ from, to }: KeyRange): Slice {
  return { from, to, start: 0, end: 0, usage: undefined, table: undefined };
}

export function runsIn(version: Version, { newest, oldest }: RunSpan): SortedRun[] {
  return version.filter(({ id }) => id <= newest && id >= oldest);
}

export function bytesOf(slices: readonly Slice[]): number {
  return slices.reduce((sum, { start, end }) => sum + end - start, 0);
}

/** Returns the size of the slices before compression. */
export function dataBytesOf(slices: readonly Slice[]): number {
  return slices.reduce((sum, { usage, start, end }) => sum + (usage?.dataBytes ?? end - start), 0);
}

export function tablesOf(versions: Iterable<Version>): Map<number, TableInfo> {
  const tables = new Map<number, TableInfo>();
  for (const version of versions) {
    for (const { slices } of version)
      for (const { table } of slices) if (table) tables.set(table.number, table);
  }
  return tables;
}

/** The first slice that ends above `key`, or the number of slices. */
export function firstEndingAbove(slices: readonly KeyRange[], key: Uint8Array): number {
  let low = 0;
  for (let high = slices.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (compareBytes((slices[middle] as KeyRange).to, key) > 0) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** The first slice that starts at or above `key`, or the number of slices. */
export function firstStartingFrom(slices: readonly KeyRange[], key: Uint8Array): number {
  const at = firstEndingAbove(slices, key);
  return at < slices.length && compareBytes((slices[at] as KeyRange).from, key) < 0 ? at + 1 : at;
}

/** Returns the slices that overlap a range, which must not be empty. */
export function overlapping(slices: readonly Slice[], { from, to }: KeyRange): Slice[] {
  return slices.slice(firstEndingAbove(slices, from), firstStartingFrom(slices, to));
}

/** Keeps the objects of all runs and slices that do not change. The range must not be empty. */
export function edited(version: Version, { runs, range, slices }: Edit, locate: Locate): Version {
  const inputs = runsIn(version, runs);
  return version.flatMap((run) => {
    if (!inputs.includes(run)) return [run];
    const inserted = run === inputs.at(-1) ? slices : [];
    const low = firstEndingAbove(run.slices, range.from);
    const high = firstStartingFrom(run.slices, range.to);
    if (low === high && inserted.length === 0) return [run];
    const kept = [
      ...run.slices.slice(0, low),
      ...(low < high ? partBelow(run.slices[low] as Slice, range.from, locate) : []),
      ...inserted,
      ...(low < high ? partFrom(run.slices[high - 1] as Slice, range.to, locate) : []),
      ...run.slices.slice(high),
    ];
    return kept.length === 0 ? [] : [{ id: run.id, slices: kept }];
  });
}

function partBelow(slice: Slice, key: Uint8Array, locate: Locate): Slice[] {
  return compareBytes(slice.from, key) < 0
    ? [{ ...partOf(slice, slice.start, offsetIn(slice, key, locate)), to: key }]
    : [];
}

function partFrom(slice: Slice, key: Uint8Array, locate: Locate): Slice[] {
  return compareBytes(key, slice.to) < 0
    ? [{ ...partOf(slice, offsetIn(slice, key, locate), slice.end), from: key }]
    : [];
}

/** Returns a part of a slice. The usage is divided in proportion. The next merge of the slice counts it again. */
function partOf(slice: Slice, start: number, end: number): Slice {
  const share = (end - start) / Math.max(1, slice.end - slice.start);
  const usage = slice.usage && {
    dataBytes: Math.ceil(share * slice.usage.dataBytes),
    obsoleteBytes: Math.ceil(share * slice.usage.obsoleteBytes),
  };
  return { ...slice, start, end, usage };
}

function offsetIn({ table, start, end }: Slice, key: Uint8Array, locate: Locate): number {
  const offset = (table && locate(table, key)) ?? Math.floor((start + end) / 2);
  return Math.min(Math.max(offset, start), end);
}
