import { must } from '@flotilla/base';
import { ShardState } from '@flotilla/kv';
import { MoveStep } from '@flotilla/wire';
import { afterEach, expect, test, vi } from 'vitest';
import type { ClusterFixture } from '../../support/store/cluster.ts';
import { afterStep } from '../../support/store/moves.ts';
import { withPair } from '../../support/store/standby-rig.ts';
import * as cold from '../tiering/cold-cluster.ts';
import { expectAll, fill, KEYS, lost, openPins, withKeys } from './fixture.ts';

afterEach(() => vi.restoreAllMocks());

const otherThan = (id: string): string => (id === 's1' ? 's2' : 's1');
const owner = (cluster: ClusterFixture, shard: number): number =>
  must(cluster.config.shards[shard], 'a shard').owner;

test('a snapshot outlasts a change of leaders', () =>
  withKeys(async (db, cluster) => {
    await using snapshot = await db.snapshot({ prefix: 'a/' });
    for (const gid of [1, 2]) cluster.lead(gid, otherThan(cluster.leader(gid).id));
    await fill(db, 'new');
    await expectAll(snapshot);
  }));

test('without a quorum, a snapshot can be read but not opened', () =>
  withKeys(async (db, cluster) => {
    await using snapshot = await db.snapshot({ prefix: 'a/' });
    await fill(db, 'new');
    cluster.block(/^s/, /^s/);
    cluster.run(5_000);
    await expectAll(snapshot);
    await expect(db.snapshot({ prefix: 'a/', timeout: 500 })).rejects.toMatchObject({
      code: 'FLOTILLA_UNAVAILABLE',
    });
  }));

test('a snapshot outlasts the connections of its client', () =>
  withKeys(async (db, cluster) => {
    await using snapshot = await db.snapshot({ prefix: 'a/' });
    await fill(db, 'new');
    const dial = vi.spyOn(cluster.hub.credentials, 'get');
    cluster.block(/^app/, /^s/);
    const read = snapshot.get('a/10', { timeout: 30_000 });
    await cold.sleep(cluster, 15_000);
    cluster.unblock();
    expect((await read)?.text()).toBe('old');
    await expectAll(snapshot);
    expect(dial).toHaveBeenCalled();
  }));

test.each(['replica', 'unreachable'])('a snapshot is lost with a store: %s', (reason) =>
  withKeys(async (db, cluster) => {
    await using snapshot = await db.snapshot({ prefix: 'a/' });
    const store = cluster.leader(1);
    store.crash();
    if (reason === 'replica') store.start();
    await expect(snapshot.count({ timeout: 3_000 })).rejects.toMatchObject(lost(reason));
    await expect(snapshot.get('a/10')).rejects.toMatchObject(lost(reason));
    cluster.run(5);
    expect(openPins(cluster)).toBe(0);
    await expectAll(await db.snapshot({ prefix: 'a/' }));
  }),
);

test('a snapshot is lost if its replica installs a Raft snapshot', () =>
  withKeys(
    async (db, cluster) => {
      await using snapshot = await db.snapshot({ prefix: 'a/' });
      const store = cluster.leader(1);
      cluster.block(new RegExp(store.id), /^s/);
      for (let round = 0; round < 10; round++) await fill(db, 'x'.repeat(1_000));
      cluster.run(10_000);
      cluster.unblock();
      cluster.until(() => cluster.lines('snapshot-installed', [store]).length > 0);
      await expect(snapshot.count()).rejects.toMatchObject(lost('replica'));
    },
    { tuning: { logKeepBytes: 4_096 } },
  ));

test.each(['hash', 'range'] as const)('a snapshot outlasts a move, and the move back: %s', (layout) =>
  withKeys(
    async (db, cluster) => {
      await using snapshot = await db.snapshot({ prefix: 'a/' });
      for (const value of ['moved', 'returned']) {
        await db.admin.move(0, 3 - owner(cluster, 0));
        cluster.settled();
        cluster.run(5_000);
        await fill(db, value);
        await expectAll(snapshot);
      }
    },
    { layout },
  ),
);

test.each(['hash', 'range'] as const)('snapshots open before, during and after a split: %s', (layout) =>
  withKeys(
    async (db, cluster) => {
      const admin = (await cluster.connect()).admin;
      const before = await db.snapshot({ prefix: 'a/' });
      const from = cluster.config.shards.length;
      const split = layout === 'hash' ? admin.doubleShards({ from }) : admin.splitAt('a/20');
      let rounds = 0;
      for (; cluster.config.shards.length === from; rounds++) {
        await fill(db, `${rounds}`);
        await using during = await db.snapshot({ prefix: 'a/' });
        await fill(db, 'new');
        await expectAll(during, `${rounds}`);
      }
      await split;
      cluster.run(5_000);
      await expectAll(await db.snapshot({ prefix: 'a/' }), 'new');
      await expectAll(before);
    },
    { layout },
  ),
);

test('a snapshot opens while only one group has doubled its shards', () =>
  withKeys(async (db, cluster) => {
    for (const gid of [0, 1]) cluster.lead(gid, 's1');
    cluster.lead(2, 's2');
    // The leader of group 2 proposes no step of the doubling.
    const { node } = cluster.store('s2');
    const stalled = vi.spyOn(node.host, 'propose').mockImplementation(() => {});
    await db.admin.doubleShards({ from: 4 });
    const depths = (): number[] =>
      [1, 2].map((gid) =>
        Math.min(
          ...must(cluster.dataGroup(cluster.leader(gid), gid), 'a group')
            .pins.positions()
            .shards.map(({ depth }) => depth),
        ),
      );
    cluster.until(() => depths()[0] === 1);
    await using snapshot = await db.snapshot({ prefix: 'a/' });
    expect(depths()).toEqual([1, 0]);
    stalled.mockRestore();
    await db.admin.transferLeader(2, 's3');
    cluster.until(() => cluster.config.shards.length === 8);
    await fill(db, 'new');
    await expectAll(snapshot);
  }));

test.each(['hash', 'range'] as const)('a snapshot opens while a shard is frozen: %s', (layout) =>
  withKeys(
    async (db, cluster) => {
      if (layout === 'range') await db.admin.splitAt('a/20');
      cluster.until(() => cluster.config.shards.length > 1);
      const [source, target] = [owner(cluster, 0), 3 - owner(cluster, 0)];
      await Promise.all([db.admin.transferLeader(source, 's1'), db.admin.transferLeader(target, 's2')]);
      afterStep(cluster, MoveStep.freeze, () =>
        vi.spyOn(cluster.store('s2').node.host, 'propose').mockImplementation(() => {}),
      );
      await db.admin.move(0, target);
      cluster.run(500);
      await using snapshot = await db.snapshot({ prefix: 'a/' });
      expect(cluster.shardOf(source, 0)?.state).toBe(ShardState.frozen);
      expect(cluster.shardOf(target, 0)?.state).toBe(ShardState.importing);
      vi.restoreAllMocks();
      await db.admin.transferLeader(target, 's3');
      cluster.settled();
      cluster.run(5_000);
      await fill(db, 'new');
      await expectAll(snapshot);
    },
    { layout },
  ),
);

test('a demotion ends the snapshots of a cluster, and neither it nor a standby opens one', () =>
  withPair(async ({ sites, primary, standby }) => {
    const closed = { code: 'FLOTILLA_CLUSTER_CLOSED' };
    await using snapshot = await primary.db.snapshot({ prefix: '' });
    await expect(standby.db.snapshot({ prefix: '' })).rejects.toMatchObject(closed);
    await primary.demote();
    await sites.sleep(1_100);
    await expect(snapshot.get('a')).rejects.toMatchObject(lost('closed'));
    await expect(primary.db.snapshot({ prefix: '' })).rejects.toMatchObject(closed);
  }));

test('a snapshot reads cold values, also those that have since been overwritten', () =>
  cold.withColdValues(async (db) => {
    await using snapshot = await db.snapshot({ prefix: 'old/' });
    await Promise.all([db.put(cold.FIRST, 'new'), db.delete(cold.SECOND)]);
    const expected = cold.KEYS.map(cold.valueFor);
    expect(await Array.fromAsync(snapshot.scan(), (record) => record.text())).toEqual(expected);
    expect((await snapshot.getMany(cold.KEYS)).map((record) => record?.text())).toEqual(expected);
  }));

test('a read of a value whose object has been collected fails, and returns nothing newer', () =>
  cold.withColdValues(async (db, cluster) => {
    await using snapshot = await db.snapshot({ prefix: 'old/' });
    await db.putMany(cold.KEYS.map((key) => [key, 'new']));
    cluster.objectStore.objects.clear();
    await expect(snapshot.get(cold.FIRST, { timeout: 3_000 })).rejects.toMatchObject({
      code: 'FLOTILLA_REFUSED',
      message: expect.stringMatching(/\/values\/.*open a new snapshot/),
    });
    expect(await snapshot.count()).toBe(cold.KEYS.length);
  }));

test('a key that expires while the confirmation travels to its group is still alive', () =>
  withKeys(async (writer, cluster) => {
    cluster.lead(1, 's1');
    cluster.lead(2, 's2');
    const gids = await Promise.all(KEYS.map(async (key) => (await writer.admin.where(key)).gid));
    const [counter, lease] = [KEYS[gids.indexOf(1)] as string, KEYS[gids.indexOf(2)] as string];
    const names = new Set<string>();
    cluster.delayMs = (from) => {
      names.add(from);
      return 0.3;
    };
    await writer.getMany(KEYS);
    const others = new Set(names);
    const reader = await cluster.connect();
    cluster.delayMs = (from, to) => (from.startsWith('app') && !others.has(from) && to === 's2' ? 40 : 0.3);
    await reader.getMany(KEYS);
    for (let ttl = 70; ttl < 150; ttl += 10) {
      await writer.put(counter, '0');
      await writer.put(lease, 'held', { ttl });
      const countWhileHeld = async (): Promise<number> => {
        for (let count = 0; ; count++) {
          await writer.put(counter, `${count + 1}`);
          if (!(await writer.exists(lease))) return count;
        }
      };
      const [lastHeld, snapshot] = await Promise.all([countWhileHeld(), reader.snapshot({ prefix: 'a/' })]);
      const [count, held] = await snapshot.getMany([counter, lease]);
      await snapshot.close();
      expect(held !== undefined || Number(count?.text()) >= lastHeld, `with a TTL of ${ttl} ms`).toBe(true);
      await new Promise<void>((resolve) => writer.setTimer(3_000, resolve));
    }
  }));
