import { type GroupName, Reader, Writer } from '@flotilla/base';
import { limits } from '@flotilla/wire';

/** What one store reports about its formats. */
export interface FormatReport {
  readonly incarnation: string;
  readonly formatMax: number;
  readonly storageFormat: number;
  /** The applied format of each of its data replicas. */
  readonly groups: readonly (GroupName & { readonly format: number })[];
}

const GROUP_BYTES = 13;

export function encodeFormatReport(report: FormatReport): Uint8Array {
  const out = new Writer(256);
  out.text(report.incarnation);
  out.u8(report.formatMax);
  out.u8(report.storageFormat);
  out.u32(report.groups.length);
  for (const { gid, incarnation, format } of report.groups) {
    out.u32(gid);
    out.u53(incarnation);
    out.u8(format);
  }
  return out.take();
}

/** Ignores trailing bytes, which a newer version may append. */
export function decodeFormatReport(bytes: Uint8Array): FormatReport {
  const from = new Reader(bytes);
  return {
    incarnation: from.text(64),
    formatMax: from.u8(),
    storageFormat: from.u8(),
    groups: Array.from({ length: from.count(limits.groupsMax, GROUP_BYTES) }, () => ({
      gid: from.u32(),
      incarnation: from.u53(),
      format: from.u8(),
    })),
  };
}
