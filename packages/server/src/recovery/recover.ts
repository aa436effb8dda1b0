import { formatList, UsageError } from '@flotilla/base';
import { requireIdentity } from '@flotilla/storage';
import {
  planRecovery,
  type RecoveryPlan,
  rebuildStore,
  type SurvivorReport,
  storePosition,
  surveyStore,
} from '@flotilla/store';
import { checkNotFenced, checkNotRecovering, readJournal, removeJournal, writeJournal } from './markers.ts';
import { type OfflineDirectory, withOfflineDirectory, withWritableDirectory } from './offline-directory.ts';

/** Recovery from a lost quorum, on the data directories of stopped stores. */

/** Reports the replicas that have been read in one directory. */
export type SurveyProgress = (done: number, total: number) => void;

export interface PreparedRecovery {
  readonly plan: RecoveryPlan;
  readonly reports: readonly SurvivorReport[];
  /** The given directories that the recovery has not reached. */
  readonly untouched: readonly string[];
  /** The given directories that have its journal. They may be partly or wholly rewritten. */
  readonly begun: readonly string[];
}

/** Changes no data. */
export function reportDirectory(path: string, onProgress?: SurveyProgress): Promise<SurvivorReport> {
  checkNotRecovering(path);
  return survey(path, onProgress);
}

function survey(path: string, onProgress?: SurveyProgress): Promise<SurvivorReport> {
  checkNotFenced(path);
  return withOfflineDirectory(path, ({ store, identity: { clusterId, storeId, incarnation } }) =>
    surveyStore(store, { clusterId, storeId, incarnation, atMs: Date.now() }, onProgress),
  );
}

/**
 * Plans the recovery, or finds the plan of an interrupted one, without changing any data. `shared` has the reports of
 * all survivors if `paths` are only some of them.
 */
export async function prepareRecovery(
  paths: readonly string[],
  shared: readonly SurvivorReport[] | undefined,
  onProgress?: SurveyProgress,
): Promise<PreparedRecovery> {
  if (shared !== undefined) {
    const prepared = await progressOf(paths, shared);
    for (const path of prepared.untouched)
      await withOfflineDirectory(path, (opened) => checkUnchanged(opened, shared));
    return prepared;
  }
  const journal = paths.map(readJournal).find((reports) => reports !== undefined);
  if (journal !== undefined) {
    const prepared = await progressOf(paths, journal);
    if (paths.length < journal.length) {
      throw new UsageError(
        `the recovery of ${formatList(prepared.plan.survivors)} was interrupted: name all their directories, or pass the same --reports`,
      );
    }
    // A store without the journal may have run since, so plan again if that is still possible.
    if (prepared.untouched.length === 0 || (await hasChangedData(paths, prepared))) return prepared;
  }
  const reports: SurvivorReport[] = [];
  for (const path of paths) reports.push(await survey(path, onProgress));
  return { plan: planRecovery(reports), reports, untouched: paths, begun: [] };
}

/** Finds out how far the recovery with these reports has come. Finished directories may be in use again. */
async function progressOf(
  paths: readonly string[],
  reports: readonly SurvivorReport[],
): Promise<PreparedRecovery> {
  const plan = planRecovery(reports);
  const left = [...reports];
  const untouched: string[] = [];
  const begun: string[] = [];
  for (const path of paths) {
    checkNotFenced(path);
    const { storeId, incarnation, clusterId } = await requireIdentity(path);
    const at = left.findIndex((report) => report.storeId === storeId && report.incarnation === incarnation);
    if (at < 0 || ![plan.formerClusterId, plan.clusterId].includes(clusterId)) {
      throw new UsageError(
        `${path} (store ${storeId}) is named twice, or is not a survivor in the recovery of ${formatList(plan.survivors)}`,
      );
    }
    left.splice(at, 1);
    const journal = readJournal(path);
    if (journal !== undefined && planRecovery(journal).clusterId === plan.clusterId) begun.push(path);
    else if (clusterId !== plan.clusterId) untouched.push(path);
  }
  return { plan, reports, untouched, begun };
}

async function hasChangedData(
  paths: readonly string[],
  { reports, untouched }: PreparedRecovery,
): Promise<boolean> {
  for (const path of paths) {
    if (untouched.includes(path)) continue;
    if (!(await withOfflineDirectory(path, (opened) => isUnchanged(opened, reports)))) return true;
  }
  return false;
}

function isUnchanged({ store, identity }: OfflineDirectory, reports: readonly SurvivorReport[]): boolean {
  return reports.find(({ storeId }) => storeId === identity.storeId)?.position === storePosition(store);
}

function checkUnchanged(opened: OfflineDirectory, reports: readonly SurvivorReport[]): void {
  if (isUnchanged(opened, reports)) return;
  throw new UsageError(
    `${opened.path} has changed since it was read: keep all survivors stopped, and begin the recovery again`,
  );
}

/** Marks the directories, which keeps their stores from starting. Changes no data. */
export async function beginRecovery({ reports, untouched }: PreparedRecovery): Promise<void> {
  for (const path of untouched) {
    await withOfflineDirectory(path, (opened) => {
      checkUnchanged(opened, reports);
      return writeJournal(path, reports);
    });
  }
}

/** Rewrites the marked directories. Each keeps its journal until all are done. */
export async function finishRecovery({ plan, untouched, begun }: PreparedRecovery): Promise<void> {
  const paths = [...begun, ...untouched];
  for (const path of paths) {
    await withWritableDirectory(path, async (store, identity, directory) => {
      await new Promise<void>((resolve, reject) =>
        rebuildStore(store, identity.storeId, plan, (failure) => (failure ? reject(failure) : resolve())),
      );
      await directory.changeCluster(plan.clusterId);
    });
  }
  for (const path of paths) await removeJournal(path);
}
