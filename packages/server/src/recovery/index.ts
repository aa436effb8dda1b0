/** Recovery and export on the data directories of stopped stores. */
export type { GroupPlan, RecoveryPlan, ShardCondition } from '@flotilla/store';
export { exportRecords } from '@flotilla/store';
export { withColdValues } from './cold-values.ts';
export { withProcessDirectories } from './machine-directories.ts';
export { withOfflineDirectory } from './offline-directory.ts';
export { beginRecovery, finishRecovery, prepareRecovery, reportDirectory } from './recover.ts';
export { decodeReports, encodeReport } from './reports.ts';
