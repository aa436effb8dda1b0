import { utf8Encode, Xxh64 } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import { describe, expect, test, vi } from 'vitest';
import { planLines } from '../../../packages/cli/src/recovery/offline/recovery-text.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { recover } from '../../support/store/recovery.ts';

const machines = { us: ['s1', 's2', 's3', 's7'], eu: ['s4', 's5', 's6'] };

/** Group 1 is in us and has all shards. Group 2 is confined to eu. */
async function withPool(
  program: (db: Db, cluster: TestCluster) => Promise<void>,
  layout: 'hash' | 'range' = 'hash',
): Promise<void> {
  const shards = layout === 'hash' ? 4 : 1;
  using cluster = testCluster({
    stores: 7,
    groups: 1,
    layout,
    shards,
    regions: { machines, roundTripsMs: [] },
  });
  await cluster.advance(1_000);
  await cluster.run(
    async () => {
      const db = cluster.client();
      await db.put('{eu}/key', 'value');
      await db.admin.setPlacement(2, { regions: ['eu'] });
      await db.admin.join({ 2: machines.eu });
      for (let shard = 0; shard < shards; shard++) await db.admin.move(shard, 1);
      await cluster.advance(3_000);
      await program(db, cluster);
    },
    { withinMs: 120_000 },
  );
}

async function obstacle({ admin }: Db): Promise<string | undefined> {
  const { prefixes } = await admin.placedPrefixes();
  expect(prefixes).toHaveLength(1);
  return prefixes[0]?.obstacle;
}

test('a prefix is placed only once every former replica has dropped its copy', () =>
  withPool(async (db, cluster) => {
    cluster.kill('s4');
    cluster.kill('s5');
    await db.admin.placePrefix('{eu}/', ['eu']);
    expect(await obstacle(db)).toContain('has not yet left group 1');
    expect((await db.admin.status()).problems.map(({ what }) => what)).toContain(
      'prefix "{eu}/" is still moving to eu',
    );
    cluster.kill('s3');
    cluster.restart('s4');
    await cluster.advance(10_000);
    expect(await obstacle(db)).toContain('store s3 is down');
    // Without a quorum, s3 cannot learn that its group has deleted the shard.
    cluster.kill('s1');
    cluster.kill('s2');
    cluster.restart('s3');
    await cluster.advance(3_000);
    expect(await obstacle(db)).toContain('a former copy may remain on s3:');
    cluster.restart('s1');
    cluster.restart('s2');
    await cluster.advance(5_000);
    expect(await obstacle(db)).toBeUndefined();
    expect((await db.get('{eu}/key'))?.text()).toBe('value');
  }));

test('scaling keeps the pool, and gives the read replicas of the other groups only to new ones', () =>
  withPool(async (db) => {
    const { admin } = db;
    await admin.placePrefix('{eu}/', ['eu']);
    await admin.setLearners(1, ['s7']);
    await admin.scale({ groups: 3 });
    expect((await admin.config()).groups.map(({ learners = [] }) => learners.length)).toEqual([1, 0, 1]);
    await expect(admin.scale({ groups: 1 })).rejects.toThrow('at least 2 groups');
    await expect(admin.scale({ without: ['s4'] })).rejects.toThrow('placement policy of group 2');
    await admin.scale({ groups: 2 });
    expect(await admin.scale({ groups: 2, plan: true })).toMatchObject({ copies: 0 });
    expect((await admin.config()).shards.filter(({ owner }) => owner === 2)).toHaveLength(1);
    expect(await obstacle(db)).toBeUndefined();
  }));

test('a drain of several stores starts none if the pool cannot spare one of them', () =>
  withPool(async ({ admin }) => {
    await expect(admin.drain('s1', { together: ['s4'] })).rejects.toThrow('placement policy of group 2');
    expect((await admin.config()).stores.filter(({ draining }) => draining)).toEqual([]);
  }));

test('a recovery outside the region reports the violation, and placing the prefix again ends it', () => {
  const cluster = new ClusterFixture({ count: 5, shardCount: 2 });
  for (const store of cluster.stores) store.region = machines.eu.includes(store.id) ? 'eu' : 'us';
  cluster.serving();
  cluster.until(() => cluster.config.stores.filter(({ region }) => region).length === 5);
  const placeOn = (gid: number, store: string): void => {
    cluster.admin('setPlacement', {
      requestId: `policy ${gid}`,
      plan: false,
      scope: gid,
      policy: { regions: ['eu'] },
    });
    cluster.join([gid, store]);
    cluster.admin('placePrefix', { requestId: `rule ${gid}`, plan: false, prefix: '{eu}/', regions: ['eu'] });
    cluster.settled();
  };
  const finding = () =>
    cluster.admin('status', { after: '' }).problems.find(({ what }) => what.includes('{eu}/'));
  placeOn(2, 's4');
  const state = () => cluster.admin('placedPrefixes', {}).prefixes[0]?.obstacle;
  cluster.time.advance(2_000);
  expect(state()).toBeUndefined();
  const corrupt = { group: { gid: 1, incarnation: 1 }, raftId: 3, why: 'corrupt', awaitsUpgrade: false };
  const unopened = vi.spyOn(cluster.store('s3').node.host, 'unopened').mockReturnValue([corrupt]);
  expect(state(), 'a replica that cannot be opened').toContain('may remain on s3:');
  unopened.mockRestore();

  expect(planLines(recover(cluster, 's1', 's2', 's3', 's5')).join('\n')).toContain(
    'prefix "{eu}/" must stay in eu, but shard 1 is in group 2, which has a replica on s3 (us)',
  );
  cluster.until(() => cluster.config.cause.startsWith('recover'));
  expect(finding()).toMatchObject({
    severity: 'warning',
    command: "flotilla placement --prefix '{eu}/' --regions eu",
  });
  const setLearners = (store: string) =>
    cluster.admin('setLearners', { requestId: store, plan: false, gid: 2, stores: [store] });
  expect(() => setLearners('s1')).toThrow('a replica on s1 (us)');
  expect(() =>
    cluster.admin('setPlacement', { requestId: 'clear', plan: false, scope: 2, policy: undefined }),
  ).toThrow('must stay in eu');
  expect(setLearners('s5').changed).toBe(true);
  placeOn(3, 's5');
  expect(finding()).toBeUndefined();
});

describe('in the range layout', () => {
  async function ownersOf({ admin }: Db, ...keys: string[]): Promise<(number | undefined)[]> {
    const config = await admin.config();
    return keys.map(
      (key) => config.shards[shardMapOf(config).locate(utf8Encode(key), new Xxh64()).shard]?.owner,
    );
  }

  test.each(['eu/', '{eu}/', 'é'.repeat(128)])(
    'a prefix, its receipts, locks and elections get their own shards (%#)',
    (prefix) =>
      withPool(async (db, cluster) => {
        await db.put(`${prefix}key`, 'value');
        const before = await db.admin.config();
        const { message } = await db.admin.placePrefix(prefix, ['eu'], { plan: true });
        expect(message).toContain('first need 8 splits');
        expect(await db.admin.config()).toEqual(before);
        expect((await db.admin.placePrefix(prefix, ['eu'])).message).not.toContain('warning');
        await cluster.advance(5_000);
        expect(await obstacle(db)).toBeUndefined();
        expect(await ownersOf(db, prefix, `${prefix}key`, `flotilla/request/${prefix}id`)).toEqual([2, 2, 2]);
        expect(await ownersOf(db, `flotilla/lock/${prefix}a`, `flotilla/election/${prefix}a`)).toEqual([
          2, 2,
        ]);
        expect(await ownersOf(db, 'flotilla/lock/a', 'flotilla/election/a')).toEqual([1, 1]);
        expect(await ownersOf(db, 'eu', 'eu0', '{ev}', 'flotilla/request/id')).toEqual([1, 1, 1, 1]);
        expect((await db.get(`${prefix}key`))?.text()).toBe('value');
        expect((await db.admin.placePrefix(prefix, ['eu'])).changed).toBe(false);
      }, 'range'),
  );

  test('later splits stay in the pool, including a shard that has given away all its keys', () =>
    withPool(async (db, cluster) => {
      await db.admin.placePrefix('eu/', ['eu']);
      for (let at = 30; at > 15; at--) await db.admin.splitAt(`eu/${at}`);
      await db.admin.spread('eu/log/', { shards: 2 });
      await cluster.advance(5_000);
      const { shards = [], ...placed } = (await db.admin.placedPrefixes()).prefixes[0] ?? {};
      expect(placed).toMatchObject({ groups: [2], obstacle: undefined });
      expect(shards).toHaveLength((await db.admin.config()).shards.length - 5);
      for (const shard of shards) await expect(db.admin.move(shard, 1)).rejects.toThrow('must stay in eu');
    }, 'range'));

  test('a refused rule causes no split, and a spread prefix can be placed whole or by tag', () =>
    withPool(async ({ admin }) => {
      await admin.spread('events/', { shards: 2 });
      await admin.spread('flotilla/request/jobs/', { shards: 2 });
      const { origins } = await admin.config();
      await expect(admin.placePrefix('events/eu/', ['eu'])).rejects.toThrow(
        'keys of prefix "events/eu/" are inside a spread range',
      );
      await expect(admin.placePrefix('jobs/eu/', ['eu'])).rejects.toThrow('the request IDs of prefix');
      await expect(admin.placePrefix('us/', ['us'])).rejects.toThrow('no group can hold');
      expect((await admin.config()).origins).toEqual(origins);
      expect((await admin.placePrefix('events/{eu}/', ['eu'], { plan: true })).message).toContain(
        'the other keys of shard',
      );
      await admin.placePrefix('events/', ['eu']);
      expect((await admin.placedPrefixes()).prefixes[0]?.shards).toHaveLength(5);
    }, 'range'));
});
