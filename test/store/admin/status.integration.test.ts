import { utf8Encode, Xxh64 } from '@flotilla/base';
import { parseAdminResult, type StatusPage, shardOf } from '@flotilla/wire';
import { beforeEach, expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import type { StoreFixture } from '../../support/store/store.ts';

// Status reports for an unhealthy cluster: the problem, the evidence and the fix.

let cluster: ClusterFixture;

beforeEach(() => {
  cluster = new ClusterFixture().serving();
});

/** Requests the status through a client of the given store. */
function status(asked: StoreFixture = cluster.store('s1'), after = ''): StatusPage {
  const slot = cluster.client(asked).admin('status', { after });
  cluster.until(() => slot.value !== undefined);
  const reply = slot.value as unknown as { result: never };
  return parseAdminResult('status', reply.result);
}

/** Silently blocks traffic in these directions. */
function cut(...directions: readonly string[]): void {
  cluster.hub.policy = {
    route: (from, to) => {
      const way = `${from.split(':')[0]}>${to.split(':')[0]}`;
      return directions.includes(way) ? Number.POSITIVE_INFINITY : 0.3;
    },
  };
}

test('a healthy cluster reports no problems', () => {
  expect(status()).toMatchObject({
    health: 'healthy',
    headline: 'Healthy: 3 stores up, 1 data group with a leader, all 16 shards are served.',
    problems: [],
  });
  expect(status().stores[0]).toMatchObject({ version: '1.0.0', up: true, diskFreeBytes: 1e12 });
});

test('later pages reuse the survey of the first page for a second', () => {
  const isUp = (after: string): boolean | undefined =>
    status(cluster.store('s1'), after).stores.find(({ storeId }) => storeId === 's3')?.up;
  expect(isUp('')).toBe(true);
  cluster.store('s3').crash();
  expect(isUp('1')).toBe(true);
  expect(isUp('')).toBe(false);
  cluster.store('s3').start();
  cluster.run(3_000);
  expect(isUp('1')).toBe(true);
});

test('a killed store is reported with the groups at risk and the command that starts it', () => {
  cluster.store('s2').crash();
  cluster.until(() => status().health !== 'healthy');
  cluster.run(3_000);
  const { health, headline, problems } = status();
  expect([health, headline]).toEqual(['degraded', 'Degraded: store s2 is down; all 16 shards are served.']);
  expect(problems).toHaveLength(1);
  expect(problems[0]).toMatchObject({
    severity: 'warning',
    what: 'store s2 (s2:7400) does not answer',
    command: `flotilla store --id s2 --listen s2:7400 --data "\${DATA_OF_s2:?set it to the existing data directory}" --join s1:7400,s3:7400`,
  });
  expect(problems[0]?.evidence).toMatch(
    /^it holds replicas of group 1 and the controller group; group 1 and the controller group cannot tolerate another failure; s\d says: /,
  );
});

test('a group without a quorum is reported as unavailable, with the stores that it needs', () => {
  for (const id of ['s2', 's3']) cluster.store(id).crash();
  cluster.run(3_000);
  const { health, headline, problems } = status();
  expect(health).toBe('unavailable');
  expect(headline).toBe(
    'Unavailable: group 1 and the controller group have no leader; stores s2 and s3 are down; ' +
      '16 of 16 shards are not served (as seen from store s1, which may be cut off).',
  );
  expect(problems[0]).toMatchObject({
    severity: 'critical',
    what: 'the controller group has no leader',
    evidence: '2 of its 3 replicas do not answer: s2 and s3',
    next: 'start at least one of s2 and s3; if the disks are lost, follow docs/operations/failures.md#lost-quorum',
  });
});

test('an unresponsive store with open connections is reported as hung, not down', () => {
  cut('s3>s1', 's3>s2', 's1>s3', 's2>s3');
  cluster.run(6_000);
  const { problems } = status();
  expect(problems).toHaveLength(1);
  expect(problems[0]?.what).toBe('store s3 (s3:7400) hangs');
  expect(problems[0]?.evidence).toMatch(/its connections are open, but it has sent nothing for [67] s$/);
});

test('a partition between two stores does not report either as down', () => {
  cut('s1>s2', 's2>s1');
  cluster.run(20_000);
  for (const id of ['s1', 's2', 's3']) {
    const { stores, problems, headline } = status(cluster.store(id));
    expect(stores.map(({ up }) => up)).toEqual([true, true, true]);
    expect(problems.map(({ what }) => what)).toEqual([
      'stores s1 and s2 are running but cannot reach each other',
      expect.stringMatching(/^store s[12] cannot take over, because it is not connected to s[12]$/),
    ]);
    expect(headline).toContain('stores s1 and s2 are running but cannot reach each other');
    expect(problems[0]?.evidence).toContain('s1 says: silent for 15000 ms');
  }
});

test('a one-way partition is reported with its direction', () => {
  cut('s1>s3');
  cluster.run(6_000);
  for (const id of ['s1', 's2', 's3']) {
    const { problems } = status(cluster.store(id));
    expect(problems.map(({ what }) => what)).toEqual([
      'the network from store s1 to store s3 is cut or very slow in this direction',
      'store s3 cannot take over, because it is not connected to s1',
    ]);
    expect(problems[0]?.evidence).toMatch(
      /^s1 receives messages from s3, but has had no response for \d+ s$/,
    );
  }
});

test('a high-latency link is reported as slow, not partitioned', () => {
  const isFar = (...ends: readonly string[]): boolean => ends.every((end) => /^s[13]\b/.test(end));
  cluster.hub.policy = { route: (from, to) => (isFar(from, to) ? 5_000 : 0.3) };
  cluster.run(8_000);
  const { problems } = status(cluster.store('s2'));
  const ofNetwork = problems.filter(({ what }) => what.includes('network'));
  expect(ofNetwork.map(({ what }) => what)).toEqual(['the network between stores s1 and s3 is very slow']);
  expect(ofNetwork[0]?.evidence).toMatch(/^both receive messages, but neither has had a response for \d s$/);
});

test('full and nearly full disks are distinguished at the exact thresholds', () => {
  const store = cluster.store('s3');
  const found = (freeBytes: number): string[] => {
    store.freeBytes = freeBytes;
    return status().problems.map(({ what }) => what);
  };
  const MIB = 2 ** 20;
  expect(found(2_048 * MIB)).toEqual([]);
  expect(found(2_047 * MIB)).toEqual(['the disk of store s3 has 2.0 GiB left']);
  expect(status().health).toBe('healthy');
  expect(found(512 * MIB + 1)).toEqual(['the disk of store s3 has 512 MiB left']);
  expect(found(512 * MIB)).toEqual(['the disk of store s3 is nearly full: it accepts no new replicas']);
  expect(found(256 * MIB)).toEqual(['the disk of store s3 is nearly full: it accepts no new replicas']);
  expect(found(256 * MIB - 1)).toEqual(['the disk of store s3 is full: groups that it leads refuse writes']);
  expect(status().problems[0]?.evidence).toContain('256 MiB of');
});

test('a group whose followers persist nothing is unavailable, and the report names them', () => {
  const leader = cluster.leader(1);
  const others = cluster.stores.filter((store) => store !== leader);
  for (const store of others) store.diskMs = 9_000;
  cluster.client(leader).put(['key'], cluster.shardCount);
  cluster.run(7_000);
  const { health, problems } = status(leader);
  expect(health).toBe('unavailable');
  const problem = problems.find(({ what }) => what === 'group 1 is making no progress');
  expect(problem?.evidence).toMatch(
    new RegExp(
      `its leader on s\\d is stuck for \\d s: entry \\d+ is not confirmed by ${others[0]?.id}, ${others[1]?.id}`,
    ),
  );
});

test('clock skew is reported with its offset', () => {
  cluster.store('s2').wallOffsetMs = 90_000;
  cluster.run(3_000);
  expect(status().problems.map(({ what }) => what)).toEqual(['the clock of store s2 is 90 s ahead']);
});

test('a cluster without groups is degraded, and the report shows how to create one', () => {
  cluster = new ClusterFixture().bootstrap();
  const { health, problems } = status();
  expect(health).toBe('degraded');
  expect(problems).toEqual([
    {
      severity: 'warning',
      what: '16 of 16 shards belong to no group yet',
      evidence: 'there is no data group',
      next: 'create groups to own them',
      command: 'flotilla scale --groups fewest',
    },
  ]);
});

test('mixed versions produce a warning, and small clock skew only advice', () => {
  const store = cluster.store('s2');
  store.crash();
  Object.assign(store, { version: '1.1.0', wallOffsetMs: -500 });
  store.start();
  cluster.run(6_000);
  const { health, problems } = status();
  expect(health).toBe('degraded');
  expect(problems.map(({ severity, what }) => `${severity}: ${what}`)).toEqual([
    'warning: the stores run 2 versions',
    'advice: the clock of store s2 is 500 ms behind',
  ]);
  expect(problems[0]?.evidence).toBe('1.0.0 on s1 and s3; 1.1.0 on s2');
});

test('high round-trip time is reported once per store pair', () => {
  cluster.hub.policy = {
    route: (from, to) => (from.startsWith('client') || to.startsWith('client') ? 0.3 : 60),
  };
  cluster.run(15_000);
  expect(status().problems.map(({ what }) => what)).toEqual([
    'a round trip between stores s1 and s2 takes 120 ms',
    'a round trip between stores s1 and s3 takes 120 ms',
    'a round trip between stores s2 and s3 takes 120 ms',
  ]);
});

test('shards are sorted by load, and the load of a group is the sum over its shards', () => {
  const client = cluster.client(cluster.leader(1));
  const hasher = new Xxh64();
  const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
  const counts = new Map<number, number>();
  for (const key of keys) {
    const shard = shardOf(utf8Encode(key), 16, hasher);
    counts.set(shard, (counts.get(shard) ?? 0) + 1);
  }
  for (let round = 0; round < 12; round++) {
    client.put(keys, 16);
    cluster.run(1_000);
  }
  const { hottest, groups } = status();
  expect(hottest.map(({ operations }) => Math.round(operations))).toEqual(
    [...counts.values()].sort((left, right) => right - left),
  );
  for (const { shard, gid, operations } of hottest) {
    expect([gid, Math.round(operations)]).toEqual([1, counts.get(shard)]);
  }
  expect(Math.round(groups[1]?.operations ?? 0)).toBe(keys.length);
});
