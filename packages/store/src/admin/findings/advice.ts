import { bytesText, listed, timeWords } from '@flotilla/base';
import { groupsWords, groupWords, type Scene } from './scene.ts';

/** What works, and will not for ever or not as well as it could. */

const CLOCK_AHEAD_MS = 200;
/** No lease outlives a longer round trip, and each read then asks a majority. */
const ROUND_TRIP_MS = 100;
/** Some times what a disk with a spindle needs. */
const SYNC_MS = 50;
/** Entries that a replica lacks: for as long as it does, it is of no help if others fail. */
const BEHIND = 10_000;
const ROOM_BYTES = 2 * 2 ** 30;

export function findAdvice(scene: Scene): void {
  versions(scene);
  clocks(scene);
  roundTrips(scene);
  behind(scene);
  slowDisks(scene);
  slowStates(scene);
  smallRoom(scene);
  draining(scene);
}

function versions({ reports, say }: Scene): void {
  const stores = new Map<string, string[]>();
  for (const [storeId, { vitals }] of reports) {
    stores.set(vitals.version, [...(stores.get(vitals.version) ?? []), storeId]);
  }
  if (stores.size < 2) return;
  const parts = [...stores].map(
    ([version, ids]) => `${listed(ids)} ${ids.length === 1 ? 'runs' : 'run'} ${version}`,
  );
  say({
    severity: 'warning',
    what: `the stores run ${stores.size} versions`,
    evidence: parts.join('; '),
    next: 'before 1.0 two versions may apply one entry differently: go back to the version that the cluster was founded with',
    command: '',
  });
}

function clocks({ reports, say }: Scene): void {
  for (const [storeId, { vitals }] of reports) {
    const offMs = Math.abs(vitals.aheadMs);
    // Beyond two seconds it is a problem of its own.
    if (offMs < CLOCK_AHEAD_MS || offMs > 2_000) continue;
    say({
      severity: 'advice',
      what: `the clock of store ${storeId} is ${timeWords(offMs)} ${vitals.aheadMs > 0 ? 'ahead' : 'behind'}`,
      evidence: 'compared with the median of the clocks of all stores',
      next: 'look whether time is synchronised on that machine',
      command: 'chronyc tracking',
    });
  }
}

function roundTrips({ reports, say }: Scene): void {
  for (const [from, { vitals }] of reports) {
    for (const { storeId, isUp, rttMs } of vitals.links) {
      const isTold = from > storeId && reports.has(storeId);
      if (!isUp || rttMs < ROUND_TRIP_MS || isTold) continue;
      say({
        severity: 'advice',
        what: `a round trip between stores ${from} and ${storeId} takes ${timeWords(rttMs)}`,
        evidence: 'reads that cross it ask a majority each time, and writes wait for it',
        next: 'if that is the distance, give all stores longer times: heartbeat, election timeout and lease',
        command: 'flotilla help store',
      });
    }
  }
}

/** A store with that mark gets no new replicas, and nobody may remember why. */
function draining({ config, groups, reports, say }: Scene): void {
  for (const { storeId } of config.stores.filter((store) => store.draining)) {
    const held = groups.filter(({ replicas, incoming }) =>
      [...replicas, incoming].some((replica) => replica?.storeId === storeId),
    );
    if (held.length > 0) {
      say({
        severity: 'advice',
        what: `store ${storeId} drains`,
        evidence: `still there: ${groupsWords(held.map(({ gid }) => gid))}`,
        next: 'watch it, or let the store stay',
        command: `flotilla drain ${storeId}`,
      });
    } else {
      const isUp = reports.has(storeId);
      say({
        severity: 'advice',
        what: `store ${storeId} is drained${isUp ? '' : ' and down'}`,
        evidence: `it holds nothing, and is given nothing until flotilla drain ${storeId} --undo`,
        next: isUp ? 'stop it for good, then' : 'if it does not come back',
        command: `flotilla forget ${storeId}`,
      });
    }
  }
}

function slowDisks({ reports, say }: Scene): void {
  for (const [storeId, { vitals }] of reports) {
    if (vitals.syncMs < SYNC_MS) continue;
    say({
      severity: 'advice',
      what: `the disk of store ${storeId} is slow`,
      evidence: `it takes ${timeWords(vitals.syncMs)} for a commit of the log, on the average of the last seconds`,
      next: 'a write waits for a majority of such disks; look at what else uses it',
      command: 'iostat -x 1',
    });
  }
}

function slowStates({ reports, say }: Scene): void {
  for (const [storeId, { vitals }] of reports) {
    if (!vitals.isStateSlow) continue;
    say({
      severity: 'advice',
      what: `store ${storeId} does not keep up with what is written`,
      evidence:
        'committed writes mostly wait for its disk; it leads only what no quicker store can, and makes those writers wait',
      next: 'write less, or give it a disk with more operations a second',
      command: 'iostat -x 1',
    });
  }
}

/** Nothing is refused yet. The alert begins here, too. */
function smallRoom({ reports, say }: Scene): void {
  for (const [storeId, { vitals }] of reports) {
    const { diskFreeBytes, diskRoom } = vitals;
    if (diskRoom !== 'enough' || diskFreeBytes >= ROOM_BYTES) continue;
    say({
      severity: 'advice',
      what: `the disk of store ${storeId} has ${bytesText(diskFreeBytes)} left`,
      evidence: 'below 512 MiB it takes no new replicas, below 256 MiB groups that it leads refuse writes',
      next: 'give it room, delete what is not needed, or move shards to other groups',
      command: 'flotilla top',
    });
  }
}

function behind({ groups, say }: Scene): void {
  for (const { gid, replicas, commitIndex } of groups) {
    for (const { storeId, role, match } of replicas) {
      if (role === 'unknown' || role === 'leader' || commitIndex - match < BEHIND) continue;
      say({
        severity: 'advice',
        what: `the replica of ${groupWords(gid)} on ${storeId} lacks ${commitIndex - match} entries`,
        evidence: `its leader has committed ${commitIndex}, and it has confirmed ${match}`,
        next: 'it catches up by itself; if the number grows, look at the disk and the network of that store',
        command: 'flotilla top',
      });
    }
  }
}
