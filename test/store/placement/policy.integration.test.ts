import type { Db } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';

const machines = { eu: ['s1', 's4'], us: ['s2', 's5'], ap: ['s3'] };

/** The controller and group 1 start on s1 to s3. */
async function inRegions(program: (db: Db, cluster: TestCluster) => Promise<void>): Promise<void> {
  using cluster = testCluster({ stores: 5, groups: 1, shards: 2, regions: { machines, roundTripsMs: [] } });
  await cluster.advance(1_000);
  await cluster.run(() => program(cluster.client(), cluster), { withinMs: 120_000 });
}

async function finding(db: Db, text: string) {
  return (await db.admin.status()).problems.find(({ what }) => what.includes(text));
}

async function storesOf(db: Db): Promise<string | undefined> {
  return (await db.admin.config()).groups[0]?.replicas.map(({ storeId }) => storeId).join();
}

test('idle leaders move to their region, and return after its outage', () =>
  inRegions(async (db, cluster) => {
    const leaders = () => [0, 1].map((gid) => cluster.leaderOf(gid));
    for (const gid of [0, 1]) await db.admin.transferLeader(gid, 's1');
    await db.admin.setPlacement('default', { leaderRegion: 'ap' });
    expect(await finding(db, 'group 1 and the controller group are led from outside')).toMatchObject({
      command: 'flotilla transfer-leader 0 s3',
    });
    await cluster.advance(12_000);
    expect(leaders()).toEqual(['s3', 's3']);
    cluster.kill('s3');
    await db.put('key', 'value');
    await cluster.advance(12_000);
    cluster.restart('s3');
    await cluster.advance(5_000);
    expect(leaders()).toEqual(['s3', 's3']);
    expect(await finding(db, 'led from outside')).toBeUndefined();
  }));

test('a violation is reported with a command that ends it', () =>
  inRegions(async (db, cluster) => {
    await db.admin.setPlacement(1, { regions: ['eu', 'us'] });
    expect(await finding(db, 'violates')).toMatchObject({
      severity: 'warning',
      evidence: 's3 is outside the allowed regions. Policy: only in eu, us',
      command: 'flotilla replicas 1 --stores s1,s2,s4',
    });
    await db.admin.setReplicas(1, ['s1', 's2', 's4']);
    await cluster.advance(3_000);
    expect(await finding(db, 'violates')).toBeUndefined();
    await db.admin.setPlacement(1, { regions: ['eu'] });
    expect((await finding(db, 'violates'))?.next).toContain('start a store');
  }));

test('self-repair stays in the region, or says why it cannot act', () =>
  inRegions(async (db, cluster) => {
    await db.admin.setPlacement('default', { survive: 'region' });
    await db.admin.policy({ replaceAfterMs: 1_000 });
    cluster.kill('s2');
    await cluster.advance(6_000);
    expect(await storesOf(db)).toBe('s1,s3,s5');
    cluster.kill('s3');
    await cluster.advance(6_000);
    expect(await storesOf(db)).toBe('s1,s3,s5');
    expect((await finding(db, 'self-repair cannot'))?.evidence).toContain('placement policy');
  }));
