import type { ClusterConfig } from '@flotilla/wire';
import { groupsLackingVoters } from '@flotilla/wire/internal/redundancy';
import { expect, test } from 'vitest';
import { placeGroups } from '../../../packages/cli/src/cluster/members/placement.ts';
import { planLines } from '../../../packages/cli/src/cluster/scale/text.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';

const statusOf = (cluster: ClusterFixture) => cluster.admin('status', { after: '' });

/** The controller is first. */
const voterCounts = ({ controller, groups }: ClusterConfig): number[] =>
  [controller, ...groups].map(({ replicas }) => replicas.length);

/** A cluster that began on s1, and that the other stores have joined. */
function grown(count: number, groups: readonly string[] = ['s1']): ClusterFixture {
  const cluster = new ClusterFixture({ count, shardCount: 4 });
  cluster.store('s1').bootstrap = ['s1'];
  for (const store of cluster.stores) store.start();
  cluster.until(() => cluster.config.stores.length === count);
  cluster.join(...groups.map((store, at) => [at + 1, store] as const));
  cluster.settled();
  cluster.put('a', 'b');
  return cluster;
}

test.each([
  [2, [2, 2, 2]],
  [3, [3, 3, 3, 3]],
])('one store that grows to %i is degraded until scale has added voters', async (count, voters) => {
  const cluster = grown(count);
  const what = 'group 1 and the controller group have fewer replicas than the stores allow';
  expect(statusOf(cluster)).toMatchObject({
    health: 'degraded',
    problems: [{ what, command: 'flotilla scale' }],
  });
  expect(placeGroups({ 2: undefined }, statusOf(cluster), cluster.config)[2]).toHaveLength(count);
  await cluster.drive(async () => {
    const { admin } = await cluster.connect();
    const [first] = planLines(await admin.scale({ plan: true }));
    expect(first).toBe('plan: add replicas to group 1 and the controller group');
    const atSteps: number[][] = [];
    await admin.scale({ onStep: () => atSteps.push(voterCounts(cluster.config).slice(0, 2)) });
    expect(atSteps[0]).toEqual([count, count]);
  });
  expect([voterCounts(cluster.config), statusOf(cluster).health]).toEqual([voters, 'healthy']);
  expect(cluster.get('a')).toBe('b');
});

test('voters of the controller alone do not make single replicas a choice', () => {
  const cluster = grown(3, ['s1', 's2']);
  cluster.admin('setReplicas', { requestId: 'r', plan: false, gid: 0, stores: ['s1', 's2', 's3'] });
  cluster.until(() => cluster.config.controller.replicas.length === 3);
  expect(statusOf(cluster).problems).toContainEqual(
    expect.objectContaining({ what: 'groups 1 and 2 have fewer replicas than the stores allow' }),
  );
});

test('a single store moves to another machine without a second replica', async () => {
  const cluster = grown(2);
  await cluster.drive(async () => {
    const { admin } = await cluster.connect();
    expect(await admin.scale({ without: ['s1'] })).not.toHaveProperty('replicated');
  });
  expect([voterCounts(cluster.config), statusOf(cluster).health]).toEqual([[1, 1], 'healthy']);
});

test('a chosen single replica is healthy and stays, but new groups get three', async () => {
  const cluster = ClusterFixture.start({ shardCount: 4, groups: [['s1']] });
  expect(statusOf(cluster)).toMatchObject({
    health: 'healthy',
    problems: [{ severity: 'advice', command: 'flotilla replicas 1 --stores s1,s2,s3' }],
  });
  await cluster.drive(async () => {
    const { admin } = await cluster.connect();
    await admin.scale({ groups: 2 });
  });
  expect(voterCounts(cluster.config)).toEqual([3, 1, 3]);
});

test('only stores that may hold voters count, and the controller gets its voters last', () => {
  const { config } = grown(3);
  const lacking = (changes: Partial<ClusterConfig>): number[] =>
    groupsLackingVoters('c', { ...config, ...changes }).map(({ gid }) => gid);
  const places = config.stores.map(({ storeId }, at) => ({ storeId, storeIncarnation: '', raftId: at + 1 }));
  const stores = config.stores.map((store, at) => ({ ...store, region: at === 0 ? 'eu' : 'us' }));
  expect({
    shrunk: lacking({ controller: { ...config.controller, founders: places } }),
    draining: lacking({ stores: config.stores.map((store, at) => ({ ...store, draining: at > 0 })) }),
    readers: lacking({ groups: config.groups.map((group) => ({ ...group, learners: places.slice(1) })) }),
    oneNode: lacking({ stores: config.stores.map((store) => ({ ...store, node: 'n' })) }),
    oneRegion: lacking({ stores, extensions: { placements: { 1: { regions: ['eu'] } } } }),
    unmetPolicy: lacking({ stores, extensions: { placements: { 1: { survive: 'region' } } } }),
  }).toEqual({ shrunk: [1, 0], draining: [], readers: [], oneNode: [], oneRegion: [0], unmetPolicy: [0] });
});
