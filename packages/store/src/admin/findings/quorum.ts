import { formatList, type StoreId } from '@flotilla/base';
import type { GroupRecord, GroupStatus, StatusProblem } from '@flotilla/wire';
import { type FindingContext, formatGroup, startCommand } from './context.ts';

const QUORUM_RUNBOOK = 'docs/operations/failures.md#lost-quorum';

/** The stores that no longer have the data directory in which their replica of the group was created. */
export function storesWithLostData(
  { replicas }: GroupRecord,
  { config, reports }: FindingContext,
): StoreId[] {
  return replicas
    .filter(({ storeId, storeIncarnation }) => {
      // The store's own report comes first: without a controller quorum the config is not updated.
      const current =
        reports.get(storeId)?.vitals.incarnation ??
        config.stores.find((store) => store.storeId === storeId)?.incarnation;
      return current !== undefined && current !== storeIncarnation;
    })
    .map(({ storeId }) => storeId);
}

/** How many replicas the group can lose and still have a quorum. */
export function toleratedFailures({ replicas }: GroupRecord): number {
  return Math.floor((replicas.length - 1) / 2);
}

/** Explains why a group has no leader. */
export function leaderlessProblem({ gid, shards }: GroupStatus, context: FindingContext): StatusProblem {
  const { config, reports } = context;
  const record = config.groups.find((group) => group.gid === gid) ?? config.controller;
  const stores = record.replicas.map(({ storeId }) => storeId);
  const lost = storesWithLostData(record, context);
  const remaining = stores.filter((storeId) => !lost.includes(storeId));
  const down = remaining.filter((storeId) => !reports.has(storeId));
  const stopped = remaining.filter((storeId) =>
    reports.get(storeId)?.replicas.some((replica) => replica.gid === gid && replica.broken !== ''),
  );
  const fact = (ids: readonly StoreId[], state: string): string[] =>
    ids.length === 0 ? [] : [`${ids.length} of its ${stores.length} replicas ${state}: ${formatList(ids)}`];
  const details = [
    ...fact(lost, 'restarted with an empty data directory'),
    ...fact(stopped, 'stopped'),
    ...fact(down, 'do not answer'),
  ].join('; ');
  const isEmpty = gid !== 0 && shards === 0;
  const severity = isEmpty ? 'warning' : 'critical';
  const what = `${formatGroup(gid)} has no leader`;
  if (lost.length > toleratedFailures(record)) {
    const keep =
      remaining.length === 0 ? '' : `; keep the data of ${formatList(remaining)}, which is all that remains`;
    return {
      severity,
      what: `${formatGroup(gid)} has lost the disks of a quorum`,
      evidence: details,
      next: `waiting will not help: restart ${formatList(lost)} on the original data directories if they still exist${keep}; otherwise follow ${QUORUM_RUNBOOK}`,
      command: '',
    };
  }
  const missing = lost.length + stopped.length + down.length - toleratedFailures(record);
  if (missing > down.length) {
    const next = 'too few replicas can vote: keep all data directories, and see why the replicas stopped';
    return { severity, what, evidence: details, next, command: 'flotilla doctor' };
  }
  if (missing > 0) {
    const some = missing === down.length ? '' : `at least ${missing === 1 ? 'one' : missing} of `;
    const command = startCommand(context, down[0] ?? '');
    return {
      severity,
      what,
      evidence: details,
      next: `start ${some}${formatList(down)}; if the disks are lost, follow ${QUORUM_RUNBOOK}`,
      command,
    };
  }
  return {
    // A new group has no leader at first, which is harmless while it owns no shards.
    severity: isEmpty ? 'advice' : 'critical',
    what: isEmpty ? `${what} yet` : what,
    evidence: 'a quorum of its stores responds, but none of them is the leader',
    next: 'an election takes up to two seconds: check again',
    command: 'flotilla status',
  };
}
