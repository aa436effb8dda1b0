import type { Host } from '@flotilla/host';
import { localBytesOf } from '@flotilla/kv';
import type { ControlValue } from '@flotilla/ports';
import { controlFields, limits } from '@flotilla/wire';
import { isDataReplica } from '../../node/data-replicas.ts';

/** About what a snapshot adds to the key and value of a record. */
const RECORD_OVERHEAD_BYTES = 40;
/** Keeps a report below the control codec's element limit. */
const REPORTS_MAX = 16;

/** A snapshot of a data group that its receiver has not installed yet. */
export type SnapshotReport = {
  readonly gid: number;
  readonly raftId: number;
  readonly bytes: number;
  /** An estimate. */
  readonly totalBytes: number;
};

export function snapshotReports(host: Pick<Host, 'replicas'>): SnapshotReport[] {
  const reports: SnapshotReport[] = [];
  for (const { group, raft, retention, machine } of [...host.replicas()].filter(isDataReplica)) {
    for (const [raftId, bytes] of retention.followers) {
      if (raft.status().progress.get(raftId)?.state !== 'snapshot') continue;
      let totalBytes = 0;
      for (const status of machine.shards())
        totalBytes += localBytesOf(status) + RECORD_OVERHEAD_BYTES * status.recordCount;
      reports.push({ gid: group.gid, raftId, bytes, totalBytes });
    }
  }
  return reports.slice(0, REPORTS_MAX);
}

const { count, listOf, record } = controlFields;
const reportList = listOf(
  limits.groupsMax,
  record<SnapshotReport>({ gid: count, raftId: count, bytes: count, totalBytes: count }),
);

export function readSnapshotReports(value: ControlValue): readonly SnapshotReport[] {
  return reportList(value, 'snapshots');
}
