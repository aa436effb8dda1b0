import type { Db } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';

const VOTERS = ['s1', 's2', 's3'];
const FAR_MS = 200;
const NEAR_MS = 40;
/** Less than any round trip between regions. */
const LOCAL_MS = 20;
const STALE = { read: 'stale', maxAge: 10_000 } as const;

interface Rig {
  readonly cluster: TestCluster;
  readonly home: Db;
  readonly edge: Db;
  /** The median duration of five calls, in virtual time. */
  readonly timed: (call: () => Promise<unknown>) => Promise<number>;
}

/** The voters are at home, and s4 has a read replica at the edge. The town is near the edge and has no store. */
function scenario(title: string, program: (rig: Rig) => Promise<void>): void {
  test(title, async () => {
    const machines = { home: [...VOTERS, 'home'], edge: ['s4', 'edge', 'late'], town: ['town'] };
    const roundTripsMs = [
      ['home', 'edge', FAR_MS],
      ['home', 'town', FAR_MS],
      ['edge', 'town', NEAR_MS],
    ] as const;
    using cluster = testCluster({
      stores: 4,
      groups: 1,
      shards: 4,
      regions: { machines, roundTripsMs, jitter: 0.1 },
    });
    const home = cluster.client({ name: 'home' });
    const edge = cluster.client({ name: 'edge' });
    const timed: Rig['timed'] = async (call) => {
      const durations: number[] = [];
      while (durations.length < 5) {
        const start = cluster.now();
        await call();
        durations.push(cluster.now() - start);
      }
      return durations.sort((left, right) => left - right)[2] as number;
    };
    await cluster.run(async () => {
      await home.put('key', 'old');
      await home.admin.setLearners(1, ['s4']);
      await cluster.advance(3_000);
      await program({ cluster, home, edge, timed });
    });
    cluster.check();
  });
}

scenario(
  'stale reads stay in the region, or else go to the nearest one',
  async ({ cluster, home, edge, timed }) => {
    expect(await timed(() => edge.get('key', STALE))).toBeLessThan(LOCAL_MS);
    expect(await timed(() => home.get('key', STALE))).toBeLessThan(LOCAL_MS);
    const town = cluster.client({ name: 'town' });
    expect(await timed(() => town.get('key', STALE))).toBeLessThan(NEAR_MS + LOCAL_MS);
  },
);

scenario('a follower read on a read replica sees the latest write', async ({ cluster, home, edge }) => {
  cluster.partition(['edge'], VOTERS);
  for (const value of ['a', 'b', 'c']) {
    await home.put('key', value);
    expect((await edge.get('key', { read: 'follower' }))?.text()).toBe(value);
  }
});

scenario(
  'reads fall back while the local replica is down, and then return',
  async ({ cluster, edge, timed }) => {
    cluster.kill('s4');
    const fallbackMs = await timed(() => edge.get('key', STALE));
    expect(fallbackMs).toBeGreaterThanOrEqual(FAR_MS);
    expect(fallbackMs).toBeLessThan(1.5 * FAR_MS);
    cluster.restart('s4');
    await cluster.advance(5_000);
    expect(await timed(() => edge.get('key', STALE))).toBeLessThan(LOCAL_MS);
  },
);

scenario('reads fall back when only the local replica is cut off', async ({ cluster, home, edge }) => {
  cluster.partition(['s4']);
  await home.put('key', 'new');
  expect((await edge.get('key', { read: 'follower' }))?.text()).toBe('new');
  await cluster.advance(2_000);
  expect((await edge.get('key', { read: 'stale', maxAge: 1_000 }))?.text()).toBe('new');
});

scenario('follower reads avoid a read replica that is far behind', async ({ cluster, home, edge, timed }) => {
  cluster.slowDisk('s4', 9_000);
  await home.put('key', 'new');
  await cluster.advance(3_500);
  const read = () => edge.get('key', { read: 'follower', timeout: 2_000 });
  expect(await timed(read)).toBeLessThan(1.5 * FAR_MS);
});

scenario(
  'a cut-off site serves stale reads up to the requested age',
  async ({ cluster, home, edge, timed }) => {
    // Long enough for a group without read replicas to quiesce, and for its last heartbeat to become too old.
    await cluster.advance(16_000);
    const late = cluster.client({ name: 'late' });
    cluster.partition(['s4', 'edge', 'late'], [...VOTERS, 'home']);
    await home.put('key', 'new');
    await cluster.advance(8_000);
    for (const db of [edge, late]) {
      expect((await db.get('key', STALE))?.text()).toBe('old');
      expect(await timed(() => db.get('key', STALE))).toBeLessThan(LOCAL_MS);
    }
    await cluster.advance(2_000);
    await expect(late.get('key', STALE)).rejects.toThrow(/this replica may be \d+ ms behind/);
    await expect(late.get('key', { read: 'follower' })).rejects.toMatchObject({ outcome: 'not-applied' });
    expect((await late.get('key', { read: 'stale', maxAge: 60_000 }))?.text()).toBe('old');
    cluster.heal();
    await cluster.advance(8_000);
    expect((await late.get('key', STALE))?.text()).toBe('new');
  },
);

scenario(
  'writes do not wait for a distant, slow or frozen read replica',
  async ({ cluster, home, timed }) => {
    const write = () => home.put('key', 'value');
    expect(await timed(write)).toBeLessThan(LOCAL_MS);
    cluster.slowDisk('s4', 2_000);
    expect(await timed(write)).toBeLessThan(LOCAL_MS);
    cluster.pause('s4');
    expect(await timed(write)).toBeLessThan(LOCAL_MS);
  },
);

scenario('a read replica neither leads nor completes a quorum', async ({ cluster, home }) => {
  await expect(home.admin.transferLeader(1, 's4')).rejects.toThrow('read replica');
  for (const store of VOTERS.filter((id) => id !== cluster.leaderOf(1))) cluster.kill(store);
  await expect(home.put('key', 'new')).rejects.toMatchObject({ outcome: 'unknown' });
  expect(cluster.leaderOf(1)).toBeUndefined();
});
