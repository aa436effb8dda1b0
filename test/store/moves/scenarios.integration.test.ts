// @module-tag release
import { ShardState } from '@flotilla/kv';
import { decodeMoveStepResult, FrameKind, MoveAnswer, MoveStep, MoveStepStatus, Op } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { Appender, checkAppenders } from '../../support/store/appender.ts';
import { ClusterFixture, type ClusterOptions } from '../../support/store/cluster.ts';
import { controlMove, moveProgress, stepOf } from '../../support/store/moves.ts';
import type { StoreFixture } from '../../support/store/store.ts';

const groups: readonly (readonly [number, ...string[]])[] = [
  [1, 's1', 's2', 's3'],
  [2, 's4', 's5', 's6'],
];

function twoGroups(options: ClusterOptions = {}): ClusterFixture {
  const cluster = ClusterFixture.start({ count: 6, shardCount: 2, pieceBytes: 2_000, ...options });
  cluster.join(...groups);
  cluster.settled();
  return cluster;
}

function ownerOf(cluster: ClusterFixture): number {
  return cluster.config.shards[0]?.owner as number;
}

function storesOf(cluster: ClusterFixture, gid: number): readonly StoreFixture[] {
  return (groups.find(([each]) => each === gid) ?? [0]).slice(1).map((id) => cluster.store(id as string));
}

function isClean(cluster: ClusterFixture): boolean {
  const owner = ownerOf(cluster);
  return cluster.stores.every((store) =>
    [1, 2].every((gid) => {
      const shard = cluster.shard(store, gid, 0);
      if (shard === undefined) return true;
      if (shard.openExport !== undefined || shard.staging !== undefined) return false;
      return shard.state === (gid === owner ? ShardState.serving : ShardState.absent);
    }),
  );
}

test('moving a shard back and forth loses no data and leaves no orphaned state', () => {
  const cluster = twoGroups();
  const records = cluster.keys(0, 100).map((key) => [key, `value of ${key}`] as const);
  cluster.fill(records);
  const appenders = cluster.keys(0, 2, 'word').map((key) => new Appender(cluster, key));
  for (let turn = 0; turn < 10; turn++) {
    const to = 3 - ownerOf(cluster);
    cluster.move(0, to);
    // The next move starts while the old copy still exists.
    cluster.until(() => ownerOf(cluster) === to);
  }
  expect(cluster.config.shards[0]?.epoch).toBe(11);
  checkAppenders(cluster, appenders);
  for (const [key, value] of records) expect(cluster.get(key)).toBe(value);
  cluster.until(() => isClean(cluster));
  expect(cluster.lines('move-digest-mismatch')).toEqual([]);
  expect(cluster.lines('move-restarted')).toEqual([]);
});

test('a move completes with one store of each group down, and those stores catch up by snapshot', () => {
  const cluster = twoGroups({ tuning: { logKeepBytes: 4_096 } });
  const from = ownerOf(cluster);
  const to = 3 - from;
  const records = cluster.keys(0, 200).map((key) => [key, `value of ${key}`.repeat(5)] as const);
  cluster.fill(records);
  const appenders = cluster.keys(0, 2, 'word').map((key) => new Appender(cluster, key, 40, 25));
  cluster.policy({ moveBytesPerSecond: 10_000 });
  cluster.move(0, to);
  cluster.until(() => (moveProgress(cluster, to)[0]?.bytes ?? 0) > 0);
  const down = [from, to].map((gid) => {
    const leader = cluster.leader(gid);
    const isSpare = (store: StoreFixture): boolean => store !== leader && store !== cluster.leader(0);
    return storesOf(cluster, gid).find(isSpare) as StoreFixture;
  });
  for (const store of down) store.crash();
  cluster.until(() => ownerOf(cluster) === to);
  // Long enough for the logs to be compacted.
  cluster.run(6_000);
  for (const store of down) store.start();
  cluster.settled();
  checkAppenders(cluster, appenders);
  cluster.until(() => isClean(cluster));
  for (const [key, value] of records) expect(cluster.get(key)).toBe(value);
  expect(cluster.lines('snapshot-installed').length).toBeGreaterThan(0);
  expect(cluster.lines('move-restarted')).toEqual([]);
});

test('a follower that installs a snapshot during a copy resumes the copy as leader', () => {
  const cluster = twoGroups({ tuning: { logKeepBytes: 4_096 } });
  const from = ownerOf(cluster);
  const to = 3 - from;
  const records = cluster.keys(0, 300).map((key) => [key, `value of ${key}`] as const);
  cluster.fill(records);
  cluster.policy({ moveBytesPerSecond: 6_000 });
  cluster.move(0, to);
  cluster.until(() => (moveProgress(cluster, to)[0]?.bytes ?? 0) > 0);
  const away = storesOf(cluster, to).find((store) => store !== cluster.leader(to)) as StoreFixture;
  away.crash();
  cluster.run(1_200);
  away.start();
  const installed = (): boolean => away.events.some((line) => line.startsWith('snapshot-installed'));
  cluster.until(() => installed() && cluster.shard(away, to, 0)?.staging !== undefined);
  cluster.lead(to, away.id);
  expect(cluster.shardOf(to, 0)?.staging?.isComplete).toBe(false);
  cluster.settled();
  expect(ownerOf(cluster)).toBe(to);
  for (const [key, value] of records) expect(cluster.get(key)).toBe(value);
  expect(cluster.lines('move-restarted')).toEqual([]);
});

test('a large backlog of changes is copied before the last page, so the source need not retain it', () => {
  const cluster = twoGroups({ pieceBytes: 262_144 });
  const from = ownerOf(cluster);
  const to = 3 - from;
  cluster.fill(cluster.keys(0, 3, 'first').map((key) => [key, 'a'.repeat(200_000)] as const));
  cluster.policy({ moveBytesPerSecond: 100_000 });
  const steps: MoveStep[] = [];
  cluster.onApplied = (_store, replica, { data }) => {
    if (replica.group.gid !== to || !replica.isLeader || data.length === 0) return;
    const step = stepOf(data);
    if (step !== undefined) steps.push(step);
  };
  cluster.move(0, to);
  cluster.until(() => (moveProgress(cluster, to)[0]?.bytes ?? 0) > 0);
  const later = cluster.keys(0, 10, 'later');
  let open = later.length;
  for (const key of later) {
    cluster.write(Op.put, key, 'b'.repeat(900_000), {}, () => {
      open--;
    });
  }
  cluster.until(() => open === 0);
  // Wait until the followers, which serve the copy, have applied all writes.
  cluster.run(100);
  cluster.policy({ moveBytesPerSecond: 0 });
  cluster.settled();
  const firstDelta = steps.indexOf(MoveStep.importDelta);
  expect(firstDelta).toBeGreaterThan(0);
  expect(firstDelta).toBeLessThan(steps.lastIndexOf(MoveStep.importChunk));
  for (const key of later) expect(cluster.get(key)?.length).toBe(900_000);
});

test('a source replica that is partitioned from its leader does not block a move', () => {
  const cluster = twoGroups({ pieceBytes: 262_144 });
  const from = ownerOf(cluster);
  const to = 3 - from;
  cluster.fill(cluster.keys(0, 3, 'first').map((key) => [key, 'a'.repeat(100_000)] as const));
  cluster.policy({ moveBytesPerSecond: 50_000 });
  cluster.move(0, to);
  cluster.until(() => (moveProgress(cluster, to)[0]?.bytes ?? 0) > 0);
  // Wait until the followers have opened the export. The first follower then serves the copy.
  cluster.run(200);
  const home = storesOf(cluster, from).map((store) => store.id);
  const away = home.find((id) => id !== cluster.leader(from).id) as string;
  const isCut = (left: string, right: string): boolean => left === away && home.includes(right);
  cluster.hub.policy = {
    route: (left, right) => (isCut(left, right) || isCut(right, left) ? undefined : 0.3),
  };
  for (const id of home) cluster.hub.breakLinks(away, id);
  // Write more than a freeze allows. The partitioned replica never receives these writes.
  cluster.fill(cluster.keys(0, 2, 'later').map((key) => [key, 'b'.repeat(900_000)] as const));
  const freezes: MoveStep[] = [];
  cluster.onApplied = (_store, replica, { data }) => {
    const step = replica.group.gid === from && replica.isLeader ? stepOf(data) : undefined;
    if (step !== undefined) freezes.push(step);
  };
  cluster.policy({ moveBytesPerSecond: 0 });
  cluster.until(() => ownerOf(cluster) === to, 5_000);
  // One premature freeze and one accepted freeze.
  expect(freezes.filter((step) => step === MoveStep.freeze).length).toBe(2);
});

test('a move completes when the source loses its quorum before it can report the freeze', () => {
  const cluster = twoGroups();
  // The controller shares the stores of group 1 and must stay available.
  const [source, target] = [2, 1];
  cluster.move(0, source);
  cluster.settled();
  const keys = cluster.keys(0, 20);
  cluster.fill(keys.map((key) => [key, `value of ${key}`] as const));
  const leader = cluster.leader(source);
  let isFrozen = false;
  const send = leader.links.send.bind(leader.links);
  leader.links.send = (to, lane, kind, body, urgency) => {
    const reply = kind === FrameKind.moveStepReply ? decodeMoveStepResult(body).reply : undefined;
    const isLost = reply?.status === MoveStepStatus.answered && reply.outcome.answer === MoveAnswer.frozen;
    isFrozen ||= isLost;
    return isLost || send(to, lane, kind, body, urgency);
  };
  cluster.move(0, target);
  cluster.until(() => isFrozen);
  // Wait until the followers have applied the freeze.
  cluster.run(200);
  const [follower] = storesOf(cluster, source).filter((store) => store !== leader);
  leader.crash();
  follower?.crash();
  cluster.until(() => ownerOf(cluster) === target, 5_000);
  for (const key of keys) expect(cluster.get(key)).toBe(`value of ${key}`);
});

test('a move whose source is down reports why and waits, even when cancelled', () => {
  const cluster = twoGroups();
  // The controller shares the stores of group 1 and must stay available.
  const [source, target] = [2, 1];
  cluster.move(0, source);
  cluster.settled();
  for (const store of storesOf(cluster, source)) store.crash();
  const moveId = cluster.move(0, target);
  cluster.run(10_000);
  expect(moveProgress(cluster, target).find((each) => each.moveId === moveId)?.problem).toMatch(/group 2/);
  controlMove(cluster, 'cancel', moveId);
  cluster.run(5_000);
  expect(cluster.config.shards[0]).toMatchObject({ owner: source, intent: { moveId } });
  for (const store of storesOf(cluster, source)) store.start();
  cluster.settled();
  expect(cluster.config.shards[0]).toMatchObject({ owner: source, intent: undefined });
});
