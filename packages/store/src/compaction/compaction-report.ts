import type { StoreId } from '@flotilla/base';
import type { ClusterConfig } from '@flotilla/wire';
import {
  appended,
  bool,
  converted,
  extensibleMessage,
  struct,
  u8,
  u53,
  type ValueOf,
} from '@flotilla/wire/layout';

/** What one store reports about compaction. */
const report = struct({
  /** Identifies the process. */
  addressVersion: u53,
  isRunning: bool,
  /** The ID of the store's last compaction that is over; 0 if it knows none. */
  endedId: u53,
});
export type CompactionReport = ValueOf<typeof report>;

/** The reports of the stores that answered a survey. */
export type CompactionReports = ReadonlyMap<StoreId, CompactionReport>;

/** Returns the store that is compacting or has yet to learn that it should. */
export function compactingStore(config: ClusterConfig, reports: CompactionReports): StoreId | undefined {
  const latest = config.extensions?.compaction;
  for (const [storeId, { isRunning, endedId }] of reports)
    if (isRunning || (storeId === latest?.storeId && endedId < latest.id)) return storeId;
  return undefined;
}

const formerSizes = struct({ file: u53, free: u53, room: u53 });

/** The fields around the report are always 0. Stores of 0.8.0 expect them. */
export const compactionReport = extensibleMessage(
  converted(
    struct({ formerSizes, report, hasFailed: appended(u8) }),
    ({ report }) => report,
    (report) => ({ formerSizes: { file: 0, free: 0, room: 0 }, report, hasFailed: 0 }),
  ),
);
