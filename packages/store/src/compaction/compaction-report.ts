import { Reader, type StoreId, Writer } from '@flotilla/base';
import type { ClusterConfig } from '@flotilla/wire';

/** What one store reports about compaction. */
export interface CompactionReport {
  /** Identifies the process. */
  readonly addressVersion: number;
  readonly isRunning: boolean;
  /** The ID of the store's last compaction that is over; 0 if it knows none. */
  readonly endedId: number;
}

/** The reports of the stores that answered a survey. */
export type CompactionReports = ReadonlyMap<StoreId, CompactionReport>;

/** Version 0.2.0 reports the size of its file, the free part and the room for a copy. */
const FORMER_SIZES = 3;

/** Returns the store that is compacting or has yet to learn that it should. */
export function compactingStore(config: ClusterConfig, reports: CompactionReports): StoreId | undefined {
  const latest = config.extensions?.compaction;
  for (const [storeId, { isRunning, endedId }] of reports)
    if (isRunning || (storeId === latest?.storeId && endedId < latest.id)) return storeId;
  return undefined;
}

export function encodeCompactionReport(report: CompactionReport): Uint8Array {
  const out = new Writer(64);
  // A leader of version 0.2.0 would otherwise order compactions of a store that frees its space by itself.
  for (let field = 0; field < FORMER_SIZES; field++) out.u53(0);
  out.u53(report.addressVersion);
  out.bool(report.isRunning);
  out.u53(report.endedId);
  // That version also expects to learn whether the last compaction failed.
  out.bool(false);
  return out.take();
}

/** Ignores trailing bytes, which a newer version may append. */
export function decodeCompactionReport(bytes: Uint8Array): CompactionReport {
  const from = new Reader(bytes);
  for (let field = 0; field < FORMER_SIZES; field++) from.u53();
  return { addressVersion: from.u53(), isRunning: from.bool(), endedId: from.u53() };
}
