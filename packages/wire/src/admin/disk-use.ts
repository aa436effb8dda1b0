import { formatBytes, type StoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { finiteNumber, listOf, record, resultOf, storeId, type Validator } from '../control-fields.ts';
import { limits } from '../limits.ts';

/** The bytes of data directories by their use. The parts add up to the size of the files. */
export type DiskParts = {
  /** Keys and local values, once, before compression. */
  readonly records: number;
  /** The further copies of the records. */
  readonly replicas: number;
  /** The events that are kept for watches. */
  readonly history: number;
  /** The changes that are kept for restore points. */
  readonly journals: number;
  /** The overwritten records that are kept for a running backup. */
  readonly backup: number;
  /** What the tables hold besides, less what compression saves and what is not yet flushed. Often negative. */
  readonly adjustment: number;
  /** An estimate of the replaced and deleted records in tables that are not yet merged. */
  readonly unmerged: number;
  /** The files of the write-ahead log, with their preallocated space. */
  readonly log: number;
  /** The space that stores hold for the time when a disk is full. */
  readonly reserve: number;
  /** The catalog, discarded frames and small files. */
  readonly other: number;
};

/** The result of `diskUse`. */
export type DiskUse = {
  readonly parts: DiskParts;
  /** The stores that are not included, because they did not respond or run version 0.8.0. */
  readonly missingStores: readonly StoreId[];
};

const labels: Readonly<Record<keyof DiskParts, string>> = {
  records: 'keys and values',
  replicas: 'their further replicas',
  history: 'history for watches',
  journals: 'journals for restore points',
  backup: 'former values for a running backup',
  adjustment: 'overhead, less compression and unflushed writes',
  unmerged: 'old records in unmerged tables (flotilla compact)',
  log: 'write-ahead log, with preallocated space',
  reserve: 'reserve for a full disk',
  other: 'other files',
};
const names = Object.keys(labels) as (keyof DiskParts)[];

export function diskPartsOf<T>(partOf: (name: keyof DiskParts) => T): Record<keyof DiskParts, T> {
  return Object.fromEntries(names.map((name) => [name, partOf(name)])) as Record<keyof DiskParts, T>;
}

export const readDiskParts: Validator<DiskParts> = record<DiskParts>(diskPartsOf(() => finiteNumber));

export const readDiskUse: (value: ControlValue) => DiskUse = resultOf<DiskUse>({
  parts: readDiskParts,
  missingStores: listOf(limits.storesMax, storeId),
});

/** Returns the parts for display, followed by their total. */
export function diskRows(parts: DiskParts): (readonly [label: string, size: string])[] {
  const total = names.reduce((sum, name) => sum + parts[name], 0);
  const sizeOf = (bytes: number): string => (bytes < 0 ? '-' : '') + formatBytes(Math.abs(bytes));
  return [...names.map((name) => [labels[name], sizeOf(parts[name])] as const), ['total', sizeOf(total)]];
}
