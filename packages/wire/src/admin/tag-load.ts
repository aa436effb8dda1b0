import { formatList, type StoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import {
  bytes,
  count,
  finiteNumber,
  listOf,
  optionalOf,
  record,
  resultOf,
  storeId,
} from '../control-fields.ts';
import { limits } from '../limits.ts';

/** The requests for the keys of one hash tag, under all prefixes. The figures are estimates from a sample of one second. */
export type BusyTag = {
  /** Without its braces. Empty for the keys without a tag, and for scans of several tags. */
  readonly tag: Uint8Array;
  /** The store that serves most of the requests. */
  readonly storeId: StoreId;
  /** Gets and pages of scans, per second. */
  readonly reads: number;
  /** Written keys per second. */
  readonly writes: number;
  /** The highest p99 of any store, from the arrival of a batch to its reply. Undefined without such requests. */
  readonly readMs: number | undefined;
  readonly writeMs: number | undefined;
};

/** The result of `tagLoad`. */
export type TagLoad = {
  /** The busiest come first. */
  readonly tags: readonly BusyTag[];
  /** The stores whose requests are not included, because they did not respond or run version 0.8.0. */
  readonly missingStores: readonly StoreId[];
};

export const BUSY_TAGS_MAX = 100;

export const readTagLoad: (value: ControlValue) => TagLoad = resultOf<TagLoad>({
  tags: listOf(
    BUSY_TAGS_MAX,
    record<BusyTag>({
      tag: bytes,
      storeId,
      reads: count,
      writes: count,
      readMs: optionalOf(finiteNumber),
      writeMs: optionalOf(finiteNumber),
    }),
  ),
  missingStores: listOf(limits.storesMax, storeId),
});

/** Says that a result is partial. Returns an empty text if it is complete. */
export function missingStoresNote({ missingStores }: Pick<TagLoad, 'missingStores'>): string {
  if (missingStores.length === 0) return '';
  return `partial result: no report from ${formatList(missingStores)}, which may be down or not yet upgraded`;
}
