import { hostTuning } from '@flotilla/host';
import { entriesBytes } from '@flotilla/raft';
import { defaultPeerMeshTuning } from '@flotilla/transport';
import { FrameKind } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { Bench } from './bench.ts';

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
  const bench = new Bench(3, {
    messageBytesMax: hostTuning.messageBytesMax / SCALE,
    frameBytes: hostTuning.frameBytes / SCALE,
    inflightBytesMax: hostTuning.inflightBytesMax / SCALE,
    storeInflightBytesMax: hostTuning.storeInflightBytesMax / SCALE,
    linkBacklogBytes: hostTuning.linkBacklogBytes / SCALE,
  }).start();
  const [s1, s3] = [bench.store('s1'), bench.store('s3')];
  const gids = range(count);
  const pair = count + 1;
  for (const gid of gids) bench.createGroup(gid);
  bench.createGroup(pair, bench.places(['s1', 's3']));
  for (const gid of [...gids, pair]) {
    bench.until(() => bench.leaderOf(gid) !== undefined);
    bench.leader(gid).host.transferLeader(bench.leader(gid).replica(gid), 1);
    bench.until(() => bench.leaderOf(gid) === s1);
  }
  const narrow = (bytesPerSecond = LINK_BYTES_PER_SECOND) =>
    bench.wires.narrow('s1', 's3', bytesPerSecond, defaultPeerMeshTuning.consensusQueueBytes / SCALE);
  const lacks = (gid: number): number => s1.replica(gid).raft.lastIndex - s3.replica(gid).raft.lastIndex;
  return { bench, s1, gids, pair, narrow, lacks };
}

/** s3 has just restarted and is 10 MiB behind in each group. */
function behind(count: number, bytesPerSecond = LINK_BYTES_PER_SECOND) {
  const made = fleet(count);
  const { bench, s1, gids, narrow } = made;
  bench.store('s3').crash();
  bench.run(1);
  for (const gid of gids) for (const _ of range(160)) s1.propose(LINE, gid);
  bench.run(200);
  const link = narrow(bytesPerSecond);
  bench.store('s3').start();
  const neededBytes = count * 10 * MIB;
  return { ...made, link, neededBytes, idealMs: (1000 * neededBytes) / bytesPerSecond };
}

test('groups that catch up over a slow link send everything once, and keep the link busy', () => {
  const { bench, gids, lacks, link, neededBytes, idealMs } = behind(20);
  const ms = bench.until(() => gids.every((gid) => lacks(gid) === 0), 300_000);
  expect(link.droppedBytes).toBe(0);
  expect(link.queuedBytesMost).toBeLessThan(4 * MIB);
  expect(link.offeredBytes).toBeLessThan(1.1 * neededBytes);
  expect(ms).toBeLessThan(1.1 * idealMs);
});

test('groups share the link fairly: when the first catches up, none lacks more than two appends', () => {
  const { bench, gids, lacks } = behind(8);
  bench.until(() => gids.some((gid) => lacks(gid) === 0), 300_000);
  // Two, because a group that awaits its first probe response is not queued and may miss a round.
  expect(Math.max(...gids.map(lacks)) * LINE.length).toBeLessThanOrEqual(2 * MIB);
});

test('an up-to-date group does not queue behind lagging groups', () => {
  const { bench, pair, gids, lacks } = behind(8);
  const waits: number[] = [];
  bench.run(100);
  while (gids.some((gid) => lacks(gid) > 0)) {
    const line = bench.leader(pair).propose('small', pair);
    waits.push(bench.until(() => line.fate === 'applied', 300_000));
  }
  expect(Math.max(...waits)).toBeLessThan(600);
});

test('a fast link is kept busy although it has no drain notification', () => {
  const { bench, gids, lacks, idealMs } = behind(8, 50 * LINK_BYTES_PER_SECOND);
  const ms = bench.until(() => gids.every((gid) => lacks(gid) === 0), 300_000);
  expect(ms).toBeLessThan(idealMs + 150);
});

test('lagging groups catch up while other groups saturate the link', () => {
  const { bench, s1, pair, gids, lacks } = behind(2);
  for (let ms = 0; ms < 6_000; ms += 5) {
    s1.propose(LINE, pair);
    bench.run(5);
  }
  expect(lacks(pair)).toBeGreaterThan(100);
  expect(gids.map(lacks)).toEqual([0, 0]);
});

test('groups that were waiting for a broken link resume after it reconnects', () => {
  const { bench, gids, lacks } = behind(4);
  bench.run(1_000);
  bench.wires.cut('s1', 's3');
  bench.run(500);
  bench.wires.heal();
  expect(gids.every((gid) => lacks(gid) > 0)).toBe(true);
  bench.until(() => gids.every((gid) => lacks(gid) === 0), 5_000);
});

/** Like {@link behind}, with a fast link and the log of s3 limited to 100 MB/s. */
function behindSlowLog(count: number) {
  const made = behind(count, 100 * LINK_BYTES_PER_SECOND);
  const { bench, s1, pair, neededBytes } = made;
  // A busy leader runs turns continuously and fills the link in each.
  bench.createGroup(pair + 1, bench.places(['s1']));
  const work = (): void => {
    s1.propose('other', pair + 1);
    bench.time.set(4, work);
  };
  bench.time.set(4, work);
  const { log } = bench.store('s3');
  const bytesPerMs = 100_000 / SCALE;
  const commit = log.commit.bind(log);
  vi.spyOn(log, 'commit').mockImplementation((writes, done) => {
    const bytes = entriesBytes(writes.flatMap(({ entries = [] }) => entries));
    commit(writes, (failure) => bench.time.set(bytes / bytesPerMs, () => done(failure)));
  });
  return { ...made, idealMs: neededBytes / bytesPerMs };
}

test('a slow log is kept busy without retransmission, and a small write waits for one store window', () => {
  const { bench, s1, pair, gids, link, neededBytes, idealMs } = behindSlowLog(16);
  const hasAll = (gid: number) => s1.replica(gid).raft.matchOf(3) === s1.replica(gid).raft.lastIndex;
  const begin = bench.time.monoMs();
  const waits: number[] = [];
  bench.run(100);
  while (!gids.every(hasAll)) {
    const line = bench.leader(pair).propose('small', pair);
    waits.push(bench.until(() => line.fate === 'applied'));
  }
  expect(Math.max(...waits)).toBeLessThan(500);
  expect(bench.time.monoMs() - begin).toBeLessThan(1.1 * idealMs);
  expect(link.offeredBytes).toBeLessThan(1.2 * neededBytes);
});

test('a group that fills its own window leaves capacity for the others', () => {
  const { bench, s1, pair } = fleet(1);
  bench.store('s3').log.stall();
  for (const _ of range(20 * 16)) s1.propose(LINE, 1);
  bench.run(10);
  s1.propose('small', pair);
  bench.run(10);
  const lastAt = (id: string, gid: number): number => bench.store(id).replica(gid).raft.lastIndex;
  expect(lastAt('s3', 1) * LINE.length).toBeGreaterThan(16 * MIB);
  expect(lastAt('s3', pair)).toBe(lastAt('s1', pair));
});

test('losing a whole store window blocks other groups for at most an election timeout', () => {
  const { bench, s1, gids, pair } = fleet(3);
  bench.wires.tap = ({ to, kind }) => to !== 's3' || kind !== FrameKind.raft;
  for (const gid of gids) for (const _ of range(12 * 16)) s1.propose(LINE, gid);
  bench.run(20);
  bench.wires.tap = () => true;
  const line = s1.propose('small', pair);
  expect(bench.until(() => line.fate === 'applied')).toBeLessThan(hostTuning.electionMs + 100);
});

test('appends generated while a store is down do not count against its window', () => {
  const { bench, s1, gids, pair } = fleet(36);
  bench.store('s3').crash();
  bench.run(1);
  for (const gid of gids) s1.propose('x'.repeat(MIB), gid);
  bench.run(200);
  bench.store('s3').start();
  const line = s1.propose('small', pair);
  expect(bench.until(() => line.fate === 'applied')).toBeLessThan(200);
});

test('the first appends to a restarted store count against its window', () => {
  const { bench, link } = behindSlowLog(48);
  bench.store('s3').log.stall();
  bench.run(500);
  expect(link.offeredBytes).toBeLessThan(36 * MIB);
});
