/** Where the tables of a version hold bytes that a merge would free. It uses only the catalog. */
import { compareBytes } from '@flotilla/base';
import type { KeyRange } from '../../key-range.ts';
import { ALL_KEYS } from '../keys.ts';
import type { Usage } from '../table/table-writer.ts';
import { dataBytesOf, type Slice, type SortedRun, tablesOf, type Version } from './version.ts';

interface RunUsage extends Usage {
  readonly id: number;
}

export interface RangeUsage extends KeyRange, Usage {
  /** The runs that have slices in the range, newest first. */
  readonly runs: readonly RunUsage[];
}

export function totalUsage(parts: readonly Usage[]): Usage {
  const total = { dataBytes: 0, obsoleteBytes: 0 };
  for (const part of parts) add(total, part, 1);
  return total;
}

/**
 * Divides the keys between the tables of the largest run, into ranges of at least `rangeBytes` there. A slice that spans
 * several ranges counts equally in each.
 *
 * A table of format 1 does not record what its entries replace. Each entry above the oldest run is taken to replace one of its
 * own size, and each tombstone a record of `deletedBytes`.
 */
export function usageByRange(
  version: Version,
  rangeBytes: number,
  deletedBytes: number = averageRecordBytes(version),
): RangeUsage[] {
  const ranges = divide(version, rangeBytes).map(({ from, to }) => ({
    from,
    to,
    runs: [] as RunUsage[],
    dataBytes: 0,
    obsoleteBytes: 0,
  }));
  for (const { id, slices } of version) {
    let first = 0;
    for (const slice of slices) {
      const usage = slice.usage ?? estimate(slice, id === version.at(-1)?.id, deletedBytes);
      while (compareBytes((ranges[first] as KeyRange).to, slice.from) <= 0) first++;
      let last = first;
      while (compareBytes((ranges[last] as KeyRange).to, slice.to) < 0) last++;
      const share = 1 / (last - first + 1);
      for (const range of ranges.slice(first, last + 1)) {
        if (range.runs.at(-1)?.id !== id) range.runs.push({ id, dataBytes: 0, obsoleteBytes: 0 });
        add(range.runs.at(-1) as RunUsage, usage, share);
        add(range, usage, share);
      }
      first = last;
    }
  }
  return ranges;
}

function add(sum: { dataBytes: number; obsoleteBytes: number }, usage: Usage, share: number): void {
  sum.dataBytes += share * usage.dataBytes;
  sum.obsoleteBytes += share * usage.obsoleteBytes;
}

/** By table number: the bytes of its file that no slice covers any more. */
export function trimmedBytes(version: Version): Map<number, number> {
  const trimmed = new Map<number, number>();
  for (const { slices } of version) {
    for (const { table, start, end } of slices)
      if (table) trimmed.set(table.number, (trimmed.get(table.number) ?? table.footerAt) - (end - start));
  }
  return trimmed;
}

function divide(version: Version, rangeBytes: number): KeyRange[] {
  const sizes = version.map(({ slices }) => dataBytesOf(slices));
  const largest: SortedRun | undefined = version[sizes.indexOf(Math.max(...sizes))];
  const ranges: KeyRange[] = [];
  let { from } = ALL_KEYS;
  let bytes = 0;
  let table: number | undefined;
  for (const slice of largest?.slices ?? []) {
    if (bytes >= rangeBytes && slice.table?.number !== table) {
      ranges.push({ from, to: slice.from });
      from = slice.from;
      bytes = 0;
    }
    bytes += dataBytesOf([slice]);
    table = slice.table?.number;
  }
  return [...ranges, { from, to: ALL_KEYS.to }];
}

function estimate({ table, start, end }: Slice, isOldest: boolean, deletedBytes: number): Usage {
  const dataBytes = end - start;
  const tombstones = table === undefined ? 0 : (table.tombstones * dataBytes) / table.footerAt;
  return { dataBytes, obsoleteBytes: (isOldest ? 0 : dataBytes) + tombstones * deletedBytes };
}

function averageRecordBytes(version: Version): number {
  let bytes = 0;
  let records = 0;
  for (const { footerAt, entries, tombstones } of tablesOf([version]).values()) {
    bytes += footerAt;
    records += entries - tombstones;
  }
  return bytes / Math.max(1, records);
}
