import { Reader, Writer } from '@flotilla/base';
import type { StateFileUsage } from '@flotilla/ports';

/** What one store reports about compaction. Here `roomBytes` also leaves the space that the store needs to accept writes. */
export interface CompactionReport extends StateFileUsage {
  /** Identifies the process. */
  readonly addressVersion: number;
  readonly isRunning: boolean;
  /** The ID of the store's last compaction that is over; 0 if it knows none. */
  readonly endedId: number;
  readonly hasFailedRecently: boolean;
}

export function encodeCompactionReport(report: CompactionReport): Uint8Array {
  const out = new Writer(64);
  out.u53(report.fileBytes);
  out.u53(report.freeBytes);
  out.u53(report.roomBytes);
  out.u53(report.addressVersion);
  out.bool(report.isRunning);
  out.u53(report.endedId);
  out.bool(report.hasFailedRecently);
  return out.take();
}

/** Ignores trailing bytes, which a newer version may append. */
export function decodeCompactionReport(bytes: Uint8Array): CompactionReport {
  const from = new Reader(bytes);
  return {
    fileBytes: from.u53(),
    freeBytes: from.u53(),
    roomBytes: from.u53(),
    addressVersion: from.u53(),
    isRunning: from.bool(),
    endedId: from.u53(),
    hasFailedRecently: from.bool(),
  };
}
