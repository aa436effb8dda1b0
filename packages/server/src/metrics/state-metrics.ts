import type { Reading } from '@flotilla/base';
import type { MergeStats } from '@flotilla/ports';
import { area, type MetricArea, type Read } from './metric-area.ts';

/** Reads a metric of merges, which has no series if the state is not on a disk. */
function ofMerges(read: (merges: MergeStats) => Reading): Read {
  return ({ stats }) => (stats.compaction?.merges === undefined ? [] : read(stats.compaction.merges));
}

/** Returns `bytes / per`, or 0 while there is nothing to divide by. */
function ratio(bytes = 0, per = 0): number {
  return per === 0 ? 0 : bytes / per;
}

export const stateMetrics: MetricArea = area('State', [
  ['state_file_bytes', 'Size of the tables of the state.', ({ stats }) => stats.compaction?.fileBytes ?? 0],
  [
    'state_file_free_bytes',
    'What a compaction would free: replaced and deleted records, and released parts of tables.',
    ({ stats }) => stats.compaction?.freeBytes ?? 0,
  ],
  ['state_tables', 'Table files of the state.', ofMerges(({ tables }) => tables)],
  ['state_runs', 'Sorted runs of the state; a lookup may consult each.', ofMerges(({ runs }) => runs)],
  [
    'state_merge_debt_bytes',
    'Bytes that the merges in progress have yet to read.',
    ofMerges(({ debtBytes }) => debtBytes),
  ],
  [
    'state_flushed_bytes_total',
    'Bytes of tables written by flushes.',
    ofMerges(({ flushedBytes }) => flushedBytes),
  ],
  [
    'state_merged_bytes_total',
    'Bytes of tables written by merges.',
    ofMerges(({ mergedBytes }) => mergedBytes),
  ],
  [
    'state_live_bytes',
    'Keys and values of the current records in the tables, before compression.',
    ofMerges(({ liveBytes = 0 }) => liveBytes),
  ],
  [
    'state_put_bytes_total',
    'Keys and values written to the state.',
    ofMerges(({ putBytes = 0 }) => putBytes),
  ],
  [
    'state_read_bytes_total',
    'Bytes of tables read by lookups and scans.',
    ofMerges(({ readBytes = 0 }) => readBytes),
  ],
  [
    'state_returned_bytes_total',
    'Keys and values that lookups and scans found in tables.',
    ofMerges(({ returnedBytes = 0 }) => returnedBytes),
  ],
  [
    'state_write_amplification',
    'Bytes of tables written per byte put, since the start.',
    ofMerges(({ flushedBytes, mergedBytes, putBytes }) => ratio(flushedBytes + mergedBytes, putBytes)),
  ],
  [
    'state_read_amplification',
    'Bytes of tables read per byte found in them, since the start.',
    ofMerges(({ readBytes, returnedBytes }) => ratio(readBytes, returnedBytes)),
  ],
  [
    'state_space_amplification',
    'Size of the tables per live byte.',
    ({ stats: { compaction } }) => ratio(compaction?.fileBytes, compaction?.merges?.liveBytes),
  ],
  [
    'state_job_failures_total',
    'Failed attempts to flush, to merge or to remove tables. The store repeats them.',
    ofMerges(({ failures }) => Object.entries(failures)),
    'kind',
  ],
  [
    'state_corrupt_ranges',
    'Key ranges that merges have found lost, until their replicas are rebuilt.',
    ofMerges(({ corruptRanges }) => corruptRanges),
  ],
]);
