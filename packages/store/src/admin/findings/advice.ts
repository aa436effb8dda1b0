import { formatBytes, formatList, formatRoundedDuration, type StoreId, shell } from '@flotilla/base';
import { groupsByStore } from './by-store.ts';
import { type FindingContext, formatGroups } from './context.ts';

/** Clock skew from which advice is given. */

const CLOCK_AHEAD_MS = 200;
/** Far more than a round trip within one region. */
const ROUND_TRIP_MS = 100;
/** Several times the sync latency of a spinning disk. */
const SYNC_MS = 50;
const LOW_SPACE_BYTES = 2 * 2 ** 30;

export function findAdvice(context: FindingContext, inDownRegions: ReadonlySet<StoreId>): void {
  versions(context);
  clocks(context);
  roundTrips(context);
  slowDisks(context);
  slowStates(context);
  lowDiskSpace(context);
  draining(context, inDownRegions);
}

function versions({ reports, addProblem }: FindingContext): void {
  const stores = new Map<string, string[]>();
  for (const [storeId, { vitals }] of reports) {
    stores.set(vitals.version, [...(stores.get(vitals.version) ?? []), storeId]);
  }
  if (stores.size < 2) return;
  const parts = [...stores].map(([version, ids]) => `${version} on ${formatList(ids.sort())}`);
  addProblem({
    severity: 'warning',
    what: `the stores run ${stores.size} versions`,
    evidence: parts.join('; '),
    next: 'this is expected during a rolling upgrade: finish it or roll it back, so that all stores run one version',
    command: '',
  });
}

function clocks({ reports, addProblem }: FindingContext): void {
  for (const [storeId, { vitals }] of reports) {
    const offMs = Math.abs(vitals.aheadMs);
    // Skew above two seconds is reported as a warning instead.
    if (offMs < CLOCK_AHEAD_MS || offMs > 2_000) continue;
    addProblem({
      severity: 'advice',
      what: `the clock of store ${storeId} is ${formatRoundedDuration(offMs)} ${vitals.aheadMs > 0 ? 'ahead' : 'behind'}`,
      evidence: 'compared with the median of the clocks of all stores',
      next: 'check time synchronisation on that machine',
      command: 'chronyc tracking',
    });
  }
}

/** Reports slow links within a region. Latency between regions is expected. */
function roundTrips({ config, reports, addProblem }: FindingContext): void {
  const regions = new Map(config.stores.map(({ storeId, region }) => [storeId, region]));
  for (const [from, { vitals }] of reports) {
    for (const { storeId, isUp, rttMs } of vitals.links) {
      if (!isUp || rttMs < ROUND_TRIP_MS) continue;
      const isDuplicate = from > storeId && reports.has(storeId);
      if (isDuplicate || regions.get(from) !== regions.get(storeId)) continue;
      addProblem({
        severity: 'advice',
        what: `a round trip between stores ${from} and ${storeId} takes ${formatRoundedDuration(rttMs)}`,
        evidence: 'writes across this link wait for it, and each read needs a quorum round trip',
        next: 'check the network or, if the stores are in different regions, start them with --region',
        command: 'flotilla help store',
      });
    }
  }
}

/** Reports draining stores. A draining store receives no new replicas, which is easy to forget. */
function draining(
  { config, groups, reports, addProblem }: FindingContext,
  inDownRegions: ReadonlySet<StoreId>,
): void {
  const used = groupsByStore(groups);
  for (const { storeId } of config.stores.filter((store) => store.draining)) {
    const held = used.get(storeId);
    if (held !== undefined) {
      addProblem({
        severity: 'advice',
        what: `store ${storeId} is draining`,
        evidence: `remaining replicas: ${formatGroups(held.map(({ gid }) => gid))}`,
        next: 'watch its progress, or cancel the drain with --undo',
        command: shell`flotilla drain ${storeId}`,
      });
    } else if (!inDownRegions.has(storeId)) {
      const isUp = reports.has(storeId);
      addProblem({
        severity: 'advice',
        what: `store ${storeId} is drained${isUp ? '' : ' and down'}`,
        evidence: `it has no replicas and receives none until you run flotilla drain ${storeId} --undo`,
        next: isUp ? 'stop it permanently, then' : 'if it will not return',
        command: shell`flotilla forget ${storeId}`,
      });
    }
  }
}

function slowDisks({ reports, addProblem }: FindingContext): void {
  for (const [storeId, { vitals }] of reports) {
    if (vitals.syncMs < SYNC_MS) continue;
    addProblem({
      severity: 'advice',
      what: `the disk of store ${storeId} is slow`,
      evidence: `a log commit took ${formatRoundedDuration(vitals.syncMs)} on average over the last few seconds`,
      next: 'check what else uses the disk; every write waits for the disks of a quorum',
      command: 'iostat -x 1',
    });
  }
}

function slowStates({ reports, addProblem }: FindingContext): void {
  for (const [storeId, { vitals }] of reports) {
    if (!vitals.isStateSlow) continue;
    addProblem({
      severity: 'advice',
      what: `store ${storeId} cannot keep up with writes`,
      evidence:
        'committed writes are waiting for its disk; it keeps leadership only when no faster replica is ' +
        'available, and then throttles writes',
      next: 'reduce the write rate, or use a disk with more IOPS',
      command: 'iostat -x 1',
    });
  }
}

/** Warns of low disk space, at the same threshold as the alert. Nothing is rejected yet. */
function lowDiskSpace({ reports, addProblem }: FindingContext): void {
  for (const [storeId, { vitals }] of reports) {
    const { diskFreeBytes, diskRoom } = vitals;
    if (diskRoom !== 'enough' || diskFreeBytes >= LOW_SPACE_BYTES) continue;
    addProblem({
      severity: 'advice',
      what: `the disk of store ${storeId} has ${formatBytes(diskFreeBytes)} left`,
      evidence:
        'below 512 MiB it accepts no new replicas; below 256 MiB the groups that it leads reject writes',
      next: 'add disk space, delete unneeded data, or move shards to other groups',
      command: 'flotilla top',
    });
  }
}
