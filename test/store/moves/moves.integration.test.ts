import { ShardState } from '@flotilla/kv';
import { MoveStep } from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import { Appender, checkAppenders } from '../../support/store/appender.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { afterStep, controlMove, moveProgress, proposeStep } from '../../support/store/moves.ts';
import type { StoreFixture } from '../../support/store/store.ts';

// These tests run whole clusters, which is slow on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

/** Creates groups 1 and 2 on separate stores, with the controller on the first three. */
function twoGroups(options: { shardCount?: number; pieceBytes?: number } = {}): ClusterFixture {
  const cluster = ClusterFixture.start({ count: 6, shardCount: 2, pieceBytes: 2_000, ...options });
  cluster.join([1, 's1', 's2', 's3'], [2, 's4', 's5', 's6']);
  cluster.settled();
  return cluster;
}

/** Returns the source and target groups for a move of shard 0. */
function ends(cluster: ClusterFixture): { from: number; to: number } {
  const from = cluster.config.shards[0]?.owner as number;
  return { from, to: 3 - from };
}

/** Returns whether only group `gid` holds shard 0, with no export or staging state left. */
function isClean(cluster: ClusterFixture, gid: number): boolean {
  return cluster.stores.every((store) =>
    [1, 2].every((group) => {
      const shard = cluster.shard(store, group, 0);
      if (shard === undefined) return true;
      if (shard.openExport !== undefined || shard.staging !== undefined) return false;
      return shard.state === (group === gid ? ShardState.serving : ShardState.absent);
    }),
  );
}

describe('a shard moves to another group', () => {
  test('during writes, applying each write once and leaving no move state', () => {
    const cluster = twoGroups();
    const { to } = ends(cluster);
    cluster.fill(cluster.keys(0, 300).map((key) => [key, `value of ${key}`] as const));
    const appenders = cluster.keys(0, 5, 'word').map((key) => new Appender(cluster, key));
    cluster.run(20);
    cluster.move(0, to);
    cluster.until(() => cluster.config.shards[0]?.owner === to);
    cluster.run(200);
    checkAppenders(cluster, appenders);
    for (const key of cluster.keys(0, 300)) expect(cluster.get(key)).toBe(`value of ${key}`);
    cluster.until(() => isClean(cluster, to));
    expect(cluster.fatal()).toEqual([]);
    expect(cluster.lines('move-restarted')).toEqual([]);
    expect(cluster.lines('move-active')[0]?.pauseMs).toBeLessThan(10);
  });
});

describe.each([
  ['the target', 'to'],
  ['the source', 'from'],
  ['the controller', 'controller'],
] as const)('a move continues when the leader of %s crashes', (_whose, whose) => {
  test.each([
    ['the export is open', MoveStep.beginExport],
    ['the import begins', MoveStep.beginImport],
    ['a page is imported', MoveStep.importChunk],
    ['a delta is imported', MoveStep.importDelta],
    ['the source is frozen', MoveStep.freeze],
    ['the target is active', MoveStep.activate],
    ['the frozen copy is forgotten', MoveStep.forget],
  ])('right after %s', (_what, step) => {
    const cluster = twoGroups();
    const { from, to } = ends(cluster);
    const gid = { from, to, controller: 0 }[whose];
    cluster.fill(cluster.keys(0, 200).map((key) => [key, `value of ${key}`] as const));
    const appenders = cluster.keys(0, 4, 'word').map((key) => new Appender(cluster, key, 100));
    cluster.run(20);
    let victim: StoreFixture | undefined;
    afterStep(cluster, step, () => {
      victim = cluster.leader(gid);
      victim.crash();
    });
    cluster.move(0, to);
    cluster.until(() => victim !== undefined);
    const isDown = cluster.config.shards[0]?.intent !== undefined;
    // The remaining stores complete the move.
    cluster.settled();
    if (isDown) expect(cluster.config.shards[0]?.owner).toBe(to);
    cluster.run(200);
    victim?.start();
    checkAppenders(cluster, appenders);
    for (const key of cluster.keys(0, 200)) expect(cluster.get(key)).toBe(`value of ${key}`);
    cluster.until(() => isClean(cluster, to));
    expect(cluster.fatal()).toEqual([]);
    expect(cluster.lines('move-digest-mismatch')).toEqual([]);
    expect(cluster.lines('move-restarted')).toEqual([]);
  });
});

describe('every store crashes and restarts', () => {
  test.each([
    ['a page is imported', MoveStep.importChunk],
    ['the source is frozen', MoveStep.freeze],
    ['the target is active', MoveStep.activate],
  ])('after %s: the move continues', (_what, step) => {
    const cluster = twoGroups();
    const { to } = ends(cluster);
    cluster.fill(cluster.keys(0, 200).map((key) => [key, `value of ${key}`] as const));
    const appenders = cluster.keys(0, 2, 'word').map((key) => new Appender(cluster, key, 100));
    let isDown = false;
    afterStep(cluster, step, () => {
      isDown = true;
      for (const store of cluster.stores) store.crash();
    });
    cluster.move(0, to);
    cluster.until(() => isDown);
    cluster.run(100);
    for (const store of cluster.stores) store.start();
    cluster.until(() => cluster.config.shards[0]?.owner === to);
    cluster.settled();
    checkAppenders(cluster, appenders);
    for (const key of cluster.keys(0, 200)) expect(cluster.get(key)).toBe(`value of ${key}`);
    cluster.until(() => isClean(cluster, to));
    expect(cluster.lines('move-restarted')).toEqual([]);
  });
});

describe('a cancelled move', () => {
  test('is rolled back before the freeze, and another move can follow', () => {
    const cluster = twoGroups();
    const { from, to } = ends(cluster);
    cluster.fill(cluster.keys(0, 200).map((key) => [key, `value of ${key}`] as const));
    const appenders = cluster.keys(0, 2, 'word').map((key) => new Appender(cluster, key));
    cluster.policy({ moveBytesPerSecond: 2_000 });
    const moveId = cluster.move(0, to);
    cluster.until(() => cluster.shardOf(to, 0)?.staging !== undefined);
    cluster.run(500);
    expect(moveProgress(cluster, to)).toMatchObject([
      { moveId, shard: 0, state: 'copying', source: from, target: to },
    ]);
    controlMove(cluster, 'cancel', moveId);
    cluster.settled();
    expect(cluster.config.shards[0]).toMatchObject({ owner: from, intent: undefined });
    cluster.until(() => isClean(cluster, from));
    expect(moveProgress(cluster, to)).toMatchObject([{ moveId, state: 'cancelled' }]);
    cluster.policy({ moveBytesPerSecond: 0 });
    cluster.move(0, to);
    cluster.settled();
    expect(cluster.config.shards[0]?.owner).toBe(to);
    checkAppenders(cluster, appenders);
    cluster.until(() => isClean(cluster, to));
  });

  test('is not retried by its driver while the config still lists it', () => {
    const cluster = twoGroups();
    const { from, to } = ends(cluster);
    cluster.fill(cluster.keys(0, 200).map((key) => [key, `value of ${key}`] as const));
    cluster.policy({ moveBytesPerSecond: 2_000 });
    const moveId = cluster.move(0, to);
    cluster.until(() => cluster.shardOf(to, 0)?.staging !== undefined);
    proposeStep(cluster, from, { step: MoveStep.cancel, moveId, shard: 0 });
    cluster.policy({ moveBytesPerSecond: 0 });
    cluster.until(() => cluster.lines('move-closed').length > 0);
    let entries = 0;
    cluster.onApplied = () => {
      entries++;
    };
    cluster.run(3_000);
    // Allows for controller entries, counted once per replica.
    expect(entries).toBeLessThan(50);
    expect(cluster.lines('move-closed').length).toBe(1);
    controlMove(cluster, 'cancel', moveId);
    cluster.settled();
    expect(cluster.config.shards[0]?.owner).toBe(from);
    cluster.until(() => isClean(cluster, from));
  });

  test('still completes if the source is already frozen', () => {
    const cluster = twoGroups();
    const { from, to } = ends(cluster);
    cluster.fill(cluster.keys(0, 50).map((key) => [key, `value of ${key}`] as const));
    let isFrozen = false;
    // Stop the target so that it cannot activate the shard.
    afterStep(cluster, MoveStep.freeze, () => {
      for (const id of cluster.config.groups.find(({ gid }) => gid === to)?.replicas ?? []) {
        if (!['s1', 's2', 's3'].includes(id.storeId)) cluster.store(id.storeId).crash();
      }
      isFrozen = true;
    });
    const moveId = cluster.move(0, to);
    cluster.until(() => isFrozen);
    expect(cluster.shardOf(from, 0)?.state).toBe(ShardState.frozen);
    controlMove(cluster, 'cancel', moveId);
    cluster.until(
      () => cluster.config.cause.includes('too late') || cluster.config.shards[0]?.intent?.phase === 0,
    );
    cluster.run(500);
    expect(cluster.config.shards[0]).toMatchObject({ owner: from, intent: { moveId, phase: 0 } });
    for (const store of cluster.stores) if (!store.isRunning) store.start();
    cluster.settled();
    expect(cluster.config.shards[0]?.owner).toBe(to);
    for (const key of cluster.keys(0, 50)) expect(cluster.get(key)).toBe(`value of ${key}`);
    cluster.until(() => isClean(cluster, to));
  });

  test('of an unassigned shard is decided by its target', () => {
    const cluster = ClusterFixture.start({ count: 6, shardCount: 2 });
    for (const id of ['s4', 's5', 's6']) cluster.store(id).crash();
    cluster.join([1, 's1', 's2', 's3'], [2, 's4', 's5', 's6']);
    const mine = (): number => cluster.config.shards.findIndex(({ intent }) => intent?.target === 2);
    cluster.until(() => mine() >= 0);
    const shard = mine();
    const moveId = cluster.config.shards[shard]?.intent?.moveId as number;
    controlMove(cluster, 'cancel', moveId);
    cluster.run(1_000);
    expect(cluster.config.shards[shard]?.intent?.moveId).toBe(moveId);
    for (const id of ['s4', 's5', 's6']) cluster.store(id).start();
    cluster.until(() => cluster.config.shards[shard]?.intent?.moveId !== moveId);
    cluster.settled();
    expect(cluster.shardOf(2, shard)?.fence ?? 0).toBeGreaterThanOrEqual(moveId);
  });
});

describe('a paused move', () => {
  test('copies and freezes nothing until it is resumed', () => {
    const cluster = twoGroups();
    const { from, to } = ends(cluster);
    cluster.fill(cluster.keys(0, 200).map((key) => [key, `value of ${key}`] as const));
    cluster.policy({ moveBytesPerSecond: 4_000 });
    const moveId = cluster.move(0, to);
    cluster.until(() => (moveProgress(cluster, to)[0]?.bytes ?? 0) > 0);
    controlMove(cluster, 'pause', moveId);
    cluster.run(1_000);
    const before = cluster.shardOf(to, 0)?.staging;
    cluster.policy({ moveBytesPerSecond: 0 });
    cluster.run(5_000);
    expect(cluster.shardOf(to, 0)?.staging).toEqual(before);
    expect(moveProgress(cluster, to)).toMatchObject([{ moveId, state: 'paused' }]);
    controlMove(cluster, 'resume', moveId);
    cluster.settled();
    expect(cluster.config.shards[0]?.owner).toBe(to);
    expect(cluster.lines('move-restarted')).toEqual([]);
    expect(from).not.toBe(to);
  });

  test('completes if the source is already frozen, even when its driver crashes', () => {
    const cluster = twoGroups();
    const { to } = ends(cluster);
    cluster.fill(cluster.keys(0, 50).map((key) => [key, `value of ${key}`] as const));
    let isFrozen = false;
    afterStep(cluster, MoveStep.freeze, () => {
      cluster.leader(to).crash();
      isFrozen = true;
    });
    const moveId = cluster.move(0, to);
    cluster.until(() => isFrozen);
    controlMove(cluster, 'pause', moveId);
    cluster.until(() => cluster.config.shards[0]?.owner === to);
    for (const key of cluster.keys(0, 50)) expect(cluster.get(key)).toBe(`value of ${key}`);
  });
});

describe('a source that trimmed its index', () => {
  test('past the position of the target is copied again, and the move completes', () => {
    const cluster = twoGroups();
    const { from, to } = ends(cluster);
    cluster.fill(cluster.keys(0, 100).map((key) => [key, `value of ${key}`] as const));
    cluster.policy({ moveBytesPerSecond: 4_000 });
    const moveId = cluster.move(0, to);
    cluster.until(() => cluster.shardOf(to, 0)?.staging !== undefined);
    const down = cluster.stores.filter((store) => cluster.shard(store, to, 0) !== undefined);
    for (const store of down) store.crash();
    cluster.fill(cluster.keys(0, 100).map((key) => [key, `second value of ${key}`] as const));
    const revision = cluster.shardOf(from, 0)?.revision as number;
    proposeStep(cluster, from, { step: MoveStep.trimExport, moveId, shard: 0, to: revision });
    cluster.until(() => cluster.shardOf(from, 0)?.openExport?.r0 === revision);
    cluster.policy({ moveBytesPerSecond: 0 });
    for (const store of down) store.start();
    cluster.settled();
    expect(cluster.config.shards[0]?.owner).toBe(to);
    expect(cluster.lines('move-restarted').length).toBe(1);
    for (const key of cluster.keys(0, 100)) expect(cluster.get(key)).toBe(`second value of ${key}`);
    cluster.until(() => isClean(cluster, to));
  });
});
