/** Reports on the data directory of a stopped store. Each package decodes its own formats. */

export type { StoppedLogs, StoppedState, StoppedStore } from '@flotilla/storage';
export { openStoppedLogs, openStoppedState } from '@flotilla/storage';
export type { EntryReport } from './entry-report.ts';
export { entryReports } from './entry-report.ts';
export type { LogReport } from './log-report.ts';
export { reportLog } from './log-report.ts';
export type { ReplicaReport } from './replica-report.ts';
export { replicaReports } from './replica-report.ts';
