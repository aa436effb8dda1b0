import { bytesText, type StoreId, timeWords } from '@flotilla/base';
import { LINEAGE_CONFLICT } from '@flotilla/wire';
import type { Vitals } from '../vitals.ts';
import { groupsWords, type Scene, startCommand } from './scene.ts';

const CLOCK_AHEAD_MAX_MS = 2_000;
/** Pings are sent every second, so a link that is silent for this long has failed. */
export const SILENT_MS = 4_000;

/** Finds unresponsive stores and the problems that stores report about themselves. */
export function findInStores(scene: Scene): void {
  for (const { storeId } of scene.config.stores) {
    if (!scene.reports.has(storeId) && !hasLineageConflict(storeId, scene)) silent(storeId, scene);
  }
  conditions(scene);
  for (const [storeId, { vitals }] of scene.reports) {
    room(storeId, vitals, scene);
    clock(storeId, vitals, scene);
  }
}

/** A condition of the whole cluster is shown once, however many stores report it. */
function conditions({ reports, say }: Scene): void {
  const shown = new Set<string>();
  for (const { vitals } of reports.values()) {
    for (const condition of vitals.conditions.filter(({ what }) => !shown.has(what))) {
      shown.add(condition.what);
      say(condition);
    }
  }
}

/** A condition then explains why the store does not answer, and restarting it would not help. */
function hasLineageConflict(storeId: StoreId, { reports }: Scene): boolean {
  return [...reports.values()].some(({ vitals }) =>
    vitals.links.some((link) => link.storeId === storeId && link.trouble === LINEAGE_CONFLICT),
  );
}

/** Reports an unresponsive store, unless it has no replicas. */
function silent(storeId: StoreId, scene: Scene): void {
  const { config, groups, say } = scene;
  const used = groups.filter(({ replicas }) => replicas.some((replica) => replica.storeId === storeId));
  if (used.length === 0) return;
  const address = config.stores.find((store) => store.storeId === storeId)?.address ?? '';
  const atRisk = used.filter((group) => {
    const present = group.replicas.filter(({ role }) => role !== 'unknown').length;
    return group.leader !== '' && present - 1 < Math.floor(group.replicas.length / 2) + 1;
  });
  const facts = [`it holds replicas of ${groupsWords(used.map(({ gid }) => gid))}`];
  if (atRisk.length > 0)
    facts.push(`${groupsWords(atRisk.map(({ gid }) => gid))} cannot tolerate another failure`);
  const { how, next, trouble } = silence(storeId, scene);
  if (trouble !== '') facts.push(trouble);
  say({
    severity: 'warning',
    what: `store ${storeId} (${address}) ${how}`,
    evidence: facts.join('; '),
    next,
    command: startCommand(config, storeId),
  });
}

/** Diagnoses an unresponsive store from the state of its peers' connections to it. */
function silence(storeId: StoreId, { reports }: Scene): Record<'how' | 'next' | 'trouble', string> {
  const seen = [...reports].flatMap(([from, { vitals }]) =>
    vitals.links.filter((link) => link.storeId === storeId).map((link) => ({ from, link })),
  );
  const open = seen.filter(({ link }) => link.isUp);
  if (open.some(({ link }) => link.silentMs < SILENT_MS)) {
    const next = 'check again; if this persists, check its log and the load on its machine';
    return { how: 'is running but too busy to answer', next, trouble: '' };
  }
  if (open.length > 0) {
    const next = 'resume its process if it is suspended; otherwise restart it';
    const stillMs = Math.min(...open.map(({ link }) => link.silentMs));
    const trouble = `its connections are open, but it has sent nothing for ${timeWords(stillMs)}`;
    return { how: 'hangs', next, trouble };
  }
  const told = seen.find(({ link }) => link.trouble !== '');
  return {
    how: 'does not answer',
    next: 'restart it with the same settings',
    trouble: told === undefined ? '' : `${told.from} says: ${told.link.trouble}`,
  };
}

function room(storeId: StoreId, { diskRoom, diskFreeBytes, diskTotalBytes }: Vitals, { say }: Scene): void {
  if (diskRoom === 'enough') return;
  const isFull = diskRoom === 'none';
  say({
    severity: 'warning',
    what: isFull
      ? `the disk of store ${storeId} is full: groups that it leads refuse writes`
      : `the disk of store ${storeId} is nearly full: it accepts no new replicas`,
    evidence: `${bytesText(diskFreeBytes)} of ${bytesText(diskTotalBytes)} are free under its data directory`,
    next: 'add disk space, delete unneeded data, or move shards to other groups; it recovers automatically',
    command: '',
  });
}

function clock(storeId: StoreId, { aheadMs }: Vitals, { say }: Scene): void {
  if (Math.abs(aheadMs) <= CLOCK_AHEAD_MAX_MS) return;
  say({
    severity: 'warning',
    what: `the clock of store ${storeId} is ${timeWords(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead' : 'behind'}`,
    evidence: 'compared with the median of the clocks of all stores',
    next: 'check the time service on that machine, and let it correct the clock gradually',
    command: 'chronyc tracking',
  });
}
