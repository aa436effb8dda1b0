import { hostTuning } from '@flotilla/host';
import { defaultFabricTuning } from '@flotilla/transport';
import { expect, test } from 'vitest';
import { Bench } from './bench.ts';

/** All sizes and rates are this part of the real ones, so all times are the real ones. */
const SCALE = 16;
const MIB = 1_048_576 / SCALE;
const LINK_BYTES_PER_SECOND = 10_000_000 / SCALE;
const LINE = 'x'.repeat(MIB / 16);

function range(count: number, first = 1): number[] {
  return Array.from({ length: count }, (_, at) => first + at);
}

/** s1 leads so many groups on all three stores, and one more that needs s3 for each commit. */
function fleet(count: number) {
  const bench = new Bench(3, {
    messageBytesMax: hostTuning.messageBytesMax / SCALE,
    frameBytes: hostTuning.frameBytes / SCALE,
    inflightBytesMax: hostTuning.inflightBytesMax / SCALE,
    linkBacklogBytes: hostTuning.linkBacklogBytes / SCALE,
  }).start();
  const [s1, s3] = [bench.store('s1'), bench.store('s3')];
  const gids = range(count);
  const pair = count + 1;
  for (const gid of gids) bench.found(gid);
  bench.found(pair, bench.places(['s1', 's3']));
  for (const gid of [...gids, pair]) {
    bench.until(() => bench.leaderOf(gid) !== undefined);
    bench.leader(gid).host.transferLeader(bench.leader(gid).replica(gid), 1);
    bench.until(() => bench.leaderOf(gid) === s1);
  }
  const narrow = (bytesPerSecond = LINK_BYTES_PER_SECOND) =>
    bench.wires.narrow('s1', 's3', bytesPerSecond, defaultFabricTuning.consensusQueueBytes / SCALE);
  const lacks = (gid: number): number => s1.replica(gid).raft.lastIndex - s3.replica(gid).raft.lastIndex;
  return { bench, s1, gids, pair, narrow, lacks };
}

/** s3 has just come back, and lacks 10 MiB of each group. */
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

test('they take turns: when the first has all, none lacks more than two appends', () => {
  const { bench, gids, lacks } = behind(8);
  bench.until(() => gids.some((gid) => lacks(gid) === 0), 300_000);
  // Not one: who waits for the answer to its first probe does not stand in line, and may miss a round.
  expect(Math.max(...gids.map(lacks)) * LINE.length).toBeLessThanOrEqual(2 * MIB);
});

test('a group that is not behind does not wait for the turns of those that are', () => {
  const { bench, pair, gids, lacks } = behind(8);
  const waits: number[] = [];
  bench.run(100);
  while (gids.some((gid) => lacks(gid) > 0)) {
    const line = bench.leader(pair).propose('small', pair);
    waits.push(bench.until(() => line.fate === 'applied', 300_000));
  }
  expect(Math.max(...waits)).toBeLessThan(600);
});

test('a fast link is kept busy as well, though nothing says when it has drained', () => {
  const { bench, gids, lacks, idealMs } = behind(8, 50 * LINK_BYTES_PER_SECOND);
  const ms = bench.until(() => gids.every((gid) => lacks(gid) === 0), 300_000);
  expect(ms).toBeLessThan(idealMs + 150);
});

test('groups that catch up get their turns although others write more than the link carries', () => {
  const { bench, s1, pair, gids, lacks } = behind(2);
  for (let ms = 0; ms < 6_000; ms += 5) {
    s1.propose(LINE, pair);
    bench.run(5);
  }
  expect(lacks(pair)).toBeGreaterThan(100);
  expect(gids.map(lacks)).toEqual([0, 0]);
});

test('who waited for a link that broke goes on when there is a new one', () => {
  const { bench, gids, lacks } = behind(4);
  bench.run(1_000);
  bench.wires.cut('s1', 's3');
  bench.run(500);
  bench.wires.heal();
  expect(gids.every((gid) => lacks(gid) > 0)).toBe(true);
  bench.until(() => gids.every((gid) => lacks(gid) === 0), 5_000);
});
