import { formatBytes, formatRoundedDuration, type StoreId } from '@flotilla/base';
import { type GroupStatus, LINEAGE_CONFLICT } from '@flotilla/wire';
import type { Vitals } from '../status/vitals.ts';
import { groupsByStore, type IncomingLink, linksToSilentStores } from './by-store.ts';
import { type FindingContext, formatGroups, startCommand } from './context.ts';
import { adviceForLink } from './link-advice.ts';
import { processesOf } from './processes.ts';

const CLOCK_AHEAD_MAX_MS = 2_000;
/** Pings are sent every second, so a link that is silent for this long has failed. */
export const SILENT_MS = 4_000;

/** Finds unresponsive stores and the problems that stores report about themselves. */
export function findInStores(context: FindingContext): void {
  const voting = groupsByStore(context.groups, ({ replicas }) => replicas);
  for (const [storeId, seen] of linksToSilentStores(context)) {
    const used = voting.get(storeId);
    if (used !== undefined && !hasLineageConflict(seen)) unresponsive(storeId, used, seen, context);
  }
  conditions(context);
  for (const [storeId, { vitals }] of context.reports) {
    diskSpace(storeId, vitals, context);
    clock(storeId, vitals, context);
  }
}

/**
 * Reports the conditions that stores have found themselves. A condition of the whole cluster is shown once, however
 * many stores report it.
 */
function conditions({ reports, addProblem }: FindingContext): void {
  const shown = new Set<string>();
  for (const { vitals } of reports.values()) {
    for (const condition of vitals.conditions) {
      if (shown.has(condition.what)) continue;
      shown.add(condition.what);
      addProblem(condition);
    }
  }
}

/**
 * Whether a peer refuses the store because of its lineage. A condition then explains why the store does not answer,
 * and restarting it would not help.
 */
function hasLineageConflict(seen: readonly IncomingLink[]): boolean {
  return seen.some(({ link }) => link.lastError === LINEAGE_CONFLICT);
}

function unresponsive(
  storeId: StoreId,
  used: readonly GroupStatus[],
  seen: readonly IncomingLink[],
  context: FindingContext,
): void {
  const { config, addProblem } = context;
  const address = config.stores.find((store) => store.storeId === storeId)?.address ?? '';
  const atRisk = used.filter((group) => {
    const present = group.replicas.filter(({ role }) => role !== 'unknown').length;
    return group.leader !== '' && present - 1 < Math.floor(group.replicas.length / 2) + 1;
  });
  const facts = [`it holds replicas of ${formatGroups(used.map(({ gid }) => gid))}`];
  if (atRisk.length > 0)
    facts.push(`${formatGroups(atRisk.map(({ gid }) => gid))} cannot tolerate another failure`);
  const { how, next, details } = diagnoseSilence(seen);
  if (details !== '') facts.push(details);
  const { first, count } = processesOf(config.stores, storeId);
  const isManaged = context.launchOf?.(first).manager !== undefined;
  const supervised = isManaged
    ? '. It runs under --processes, so the other stores of its machine restart too'
    : `. It runs under --processes: restart the service of ${first}, or stop its other stores before this command`;
  addProblem({
    severity: 'warning',
    what: `store ${storeId} (${address}) ${how}`,
    evidence: facts.join('; '),
    next: count > 1 ? next + supervised : next,
    command: startCommand(context, storeId),
  });
}

/** Diagnoses an unresponsive store from the state of its peers' connections to it. */
function diagnoseSilence(seen: readonly IncomingLink[]): Record<'how' | 'next' | 'details', string> {
  const open = seen.filter(({ link }) => link.isUp);
  if (open.some(({ link }) => link.silentMs < SILENT_MS)) {
    const next = 'check again; if this persists, check its log and the load on its machine';
    return { how: 'is running but too busy to answer', next, details: '' };
  }
  if (open.length > 0) {
    const next = 'resume its process if it is suspended; otherwise restart it';
    const silentMs = Math.min(...open.map(({ link }) => link.silentMs));
    const details = `its connections are open, but it has sent nothing for ${formatRoundedDuration(silentMs)}`;
    return { how: 'hangs', next, details };
  }
  const withError = seen.find(({ link }) => link.lastError !== '');
  return {
    how: 'does not answer',
    next: adviceForLink(withError?.link.lastError ?? '', 'restart it with the same settings'),
    details: withError === undefined ? '' : `${withError.from} says: ${withError.link.lastError}`,
  };
}

function diskSpace(
  storeId: StoreId,
  { diskRoom, diskFreeBytes, diskTotalBytes }: Vitals,
  { addProblem }: FindingContext,
): void {
  if (diskRoom === 'enough') return;
  const isFull = diskRoom === 'none';
  addProblem({
    severity: 'warning',
    what: isFull
      ? `the disk of store ${storeId} is full: groups that it leads refuse writes`
      : `the disk of store ${storeId} is nearly full: it accepts no new replicas`,
    evidence: `${formatBytes(diskFreeBytes)} of ${formatBytes(diskTotalBytes)} are free under its data directory`,
    next: 'add disk space, delete unneeded data, or move shards to other groups; it recovers automatically',
    command: '',
  });
}

function clock(storeId: StoreId, { aheadMs }: Vitals, { addProblem }: FindingContext): void {
  if (Math.abs(aheadMs) <= CLOCK_AHEAD_MAX_MS) return;
  addProblem({
    severity: 'warning',
    what: `the clock of store ${storeId} is ${formatRoundedDuration(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead' : 'behind'}`,
    evidence: 'compared with the median of the clocks of all stores',
    next: 'check the time service on that machine, and let it correct the clock gradually',
    command: 'chronyc tracking',
  });
}
