import { hostTuning } from '@flotilla/host';
import { entriesBytes } from '@flotilla/raft';
import { defaultPeerMeshTuning } from '@flotilla/transport';
import { FrameKind } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { HostCluster } from './cluster.ts';

/** Sizes and rates are both divided by this factor, so durations match production. */
const SCALE = 16;
const MIB = 1_048_576 / SCALE;
const LINK_BYTES_PER_SECOND = 10_000_000 / SCALE;
const LINE = 'x'.repeat(MIB / 16);

function range(count: number, first = 1): number[] {
  return Array.from({ length: count }, (_, at) => first + at);
}

/** s1 leads `count` groups on all three stores, and one more that needs s3 for each commit. */
function fleet(count: number) {
  const cluster = new HostCluster(3, {
    messageBytesMax: hostTuning.messageBytesMax / SCALE,
    frameBytes: hostTuning.frameBytes / SCALE,
    inflightBytesMax: hostTuning.inflightBytesMax / SCALE,
    storeInflightBytesMax: hostTuning.storeInflightBytesMax / SCALE,
    linkBacklogBytes: hostTuning.linkBacklogBytes / SCALE,
  }).start();
  const [s1, s3] = [cluster.store('s1'), cluster.store('s3')];
  const gids = range(count);
  const pair = count + 1;
  for (const gid of gids) cluster.createGroup(gid);
  cluster.createGroup(pair, cluster.places(['s1', 's3']));
  for (const gid of [...gids, pair]) {
    cluster.until(() => cluster.leaderOf(gid) !== undefined);
    cluster.leader(gid).host.transferLeader(cluster.leader(gid).replica(gid), 1);
    cluster.until(() => cluster.leaderOf(gid) === s1);
  }
  const narrow = (bytesPerSecond = LINK_BYTES_PER_SECOND) =>
    cluster.wires.narrow('s1', 's3', bytesPerSecond, defaultPeerMeshTuning.consensusQueueBytes / SCALE);
  const lacks = (gid: number): number => s1.replica(gid).raft.lastIndex - s3.replica(gid).raft.lastIndex;
  return { cluster, s1, gids, pair, narrow, lacks };
}

/** s3 has just restarted and is 10 MiB behind in each group. */
function behind(count: number, bytesPerSecond = LINK_BYTES_PER_SECOND) {
  const made = fleet(count);
  const { cluster, s1, gids, narrow } = made;
  cluster.store('s3').crash();
  cluster.run(1);
  for (const gid of gids) for (const _ of range(160)) s1.propose(LINE, gid);
  cluster.run(200);
  const link = narrow(bytesPerSecond);
  cluster.store('s3').start();
  const neededBytes = count * 10 * MIB;
  return { ...made, link, neededBytes, idealMs: (1000 * neededBytes) / bytesPerSecond };
}

test('groups that catch up over a slow link send everything once, and keep the link busy', () => {
  const { cluster, gids, lacks, link, neededBytes, idealMs } = behind(20);
  const ms = cluster.until(() => gids.every((gid) => lacks(gid) === 0), 300_000);
  expect(link.droppedBytes).toBe(0);
  expect(link.queuedBytesMost).toBeLessThan(4 * MIB);
  expect(link.offeredBytes).toBeLessThan(1.1 * neededBytes);
  expect(ms).toBeLessThan(1.1 * idealMs);
});

test('groups share the link fairly: when the first catches up, none lacks more than two appends', () => {
  const { cluster, gids, lacks } = behind(8);
  cluster.until(() => gids.some((gid) => lacks(gid) === 0), 300_000);
  // Two, because a group that awaits its first probe response is not queued and may miss a round.
  expect(Math.max(...gids.map(lacks)) * LINE.length).toBeLessThanOrEqual(2 * MIB);
});

test('an up-to-date group does not queue behind lagging groups', () => {
  const { cluster, pair, gids, lacks } = behind(8);
  const waits: number[] = [];
  cluster.run(100);
  while (gids.some((gid) => lacks(gid) > 0)) {
    const line = cluster.leader(pair).propose('small', pair);
    waits.push(cluster.until(() => line.outcome === 'applied', 300_000));
  }
  expect(Math.max(...waits)).toBeLessThan(600);
});

test('a fast link is kept busy although it has no drain notification', () => {
  const { cluster, gids, lacks, idealMs } = behind(8, 50 * LINK_BYTES_PER_SECOND);
  const ms = cluster.until(() => gids.every((gid) => lacks(gid) === 0), 300_000);
  expect(ms).toBeLessThan(idealMs + 150);
});

test('lagging groups catch up while other groups saturate the link', () => {
  const { cluster, s1, pair, gids, lacks } = behind(2);
  for (let ms = 0; ms < 6_000; ms += 5) {
    s1.propose(LINE, pair);
    cluster.run(5);
  }
  expect(lacks(pair)).toBeGreaterThan(100);
  expect(gids.map(lacks)).toEqual([0, 0]);
});

test('groups that were waiting for a broken link resume after it reconnects', () => {
  const { cluster, gids, lacks } = behind(4);
  cluster.run(1_000);
  cluster.wires.cut('s1', 's3');
  cluster.run(500);
  cluster.wires.heal();
  expect(gids.every((gid) => lacks(gid) > 0)).toBe(true);
  cluster.until(() => gids.every((gid) => lacks(gid) === 0), 5_000);
});

/** Like {@link behind}, with a fast link and the log of s3 limited to 100 MB/s. */
function behindSlowLog(count: number) {
  const made = behind(count, 100 * LINK_BYTES_PER_SECOND);
  const { cluster, s1, pair, neededBytes } = made;
  // A busy leader runs turns continuously and fills the link in each.
  cluster.createGroup(pair + 1, cluster.places(['s1']));
  const work = (): void => {
    s1.propose('other', pair + 1);
    cluster.time.set(4, work);
  };
  cluster.time.set(4, work);
  const { log } = cluster.store('s3');
  const bytesPerMs = 100_000 / SCALE;
  const commit = log.commit.bind(log);
  vi.spyOn(log, 'commit').mockImplementation((writes, done) => {
    const bytes = entriesBytes(writes.flatMap(({ entries = [] }) => entries));
    commit(writes, (failure) => cluster.time.set(bytes / bytesPerMs, () => done(failure)));
  });
  return { ...made, idealMs: neededBytes / bytesPerMs };
}

test('a slow log is kept busy without retransmission, and a small write waits for one store window', () => {
  const { cluster, s1, pair, gids, link, neededBytes, idealMs } = behindSlowLog(16);
  const hasAll = (gid: number) => s1.replica(gid).raft.matchOf(3) === s1.replica(gid).raft.lastIndex;
  const begin = cluster.time.monoMs();
  const waits: number[] = [];
  cluster.run(100);
  while (!gids.every(hasAll)) {
    const line = cluster.leader(pair).propose('small', pair);
    waits.push(cluster.until(() => line.outcome === 'applied'));
  }
  expect(Math.max(...waits)).toBeLessThan(500);
  expect(cluster.time.monoMs() - begin).toBeLessThan(1.1 * idealMs);
  expect(link.offeredBytes).toBeLessThan(1.2 * neededBytes);
});

test('a group that fills its own window leaves capacity for the others', () => {
  const { cluster, s1, pair } = fleet(1);
  cluster.store('s3').log.stall();
  for (const _ of range(20 * 16)) s1.propose(LINE, 1);
  cluster.run(10);
  s1.propose('small', pair);
  cluster.run(10);
  const lastAt = (id: string, gid: number): number => cluster.store(id).replica(gid).raft.lastIndex;
  expect(lastAt('s3', 1) * LINE.length).toBeGreaterThan(16 * MIB);
  expect(lastAt('s3', pair)).toBe(lastAt('s1', pair));
});

test('losing a whole store window blocks other groups for at most an election timeout', () => {
  const { cluster, s1, gids, pair } = fleet(3);
  cluster.wires.tap = ({ to, kind }) => to !== 's3' || kind !== FrameKind.raft;
  for (const gid of gids) for (const _ of range(12 * 16)) s1.propose(LINE, gid);
  cluster.run(20);
  cluster.wires.tap = () => true;
  const line = s1.propose('small', pair);
  expect(cluster.until(() => line.outcome === 'applied')).toBeLessThan(hostTuning.electionMs + 100);
});

test('appends generated while a store is down do not count against its window', () => {
  const { cluster, s1, gids, pair } = fleet(36);
  cluster.store('s3').crash();
  cluster.run(1);
  for (const gid of gids) s1.propose('x'.repeat(MIB), gid);
  cluster.run(200);
  cluster.store('s3').start();
  const line = s1.propose('small', pair);
  expect(cluster.until(() => line.outcome === 'applied')).toBeLessThan(200);
});

test('the first appends to a restarted store count against its window', () => {
  const { cluster, link } = behindSlowLog(48);
  cluster.store('s3').log.stall();
  cluster.run(500);
  expect(link.offeredBytes).toBeLessThan(36 * MIB);
});
