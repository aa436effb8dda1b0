import { EMPTY_CONFIG, replacementsAhead } from '@flotilla/controller';
import { type ClusterConfig, features, newGroupRecord, type StatusProblem } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import {
  placeGroups,
  placementWarnings,
  storesWithLoad,
} from '../../../packages/cli/src/cluster/members/placement.ts';
import { planRelocations } from '../../../packages/cli/src/cluster/members/relocations.ts';
import { planExpansion } from '../../../packages/cli/src/monitor/advise/expansion.ts';
import type { StoreOutlook } from '../../../packages/cli/src/monitor/advise/outlook.ts';
import { drainTargets } from '../../../packages/client/src/admin/scale/drain-targets.ts';
import { goalOf, idsOf, type ScaleStatus } from '../../../packages/client/src/admin/scale/goal.ts';
import { ControllerHarness, storeRecord } from '../../../packages/controller/src/testing/harness.ts';
import { drainCommand } from '../../../packages/store/src/admin/drain-command.ts';
import { findInPlacement } from '../../../packages/store/src/admin/findings/placement.ts';
import { receiverWarning } from '../../../packages/store/src/admin/replace-check.ts';
import type { StoreReport } from '../../../packages/store/src/admin/status/report.ts';
import { planRepairs } from '../../../packages/store/src/repair/repair-plan.ts';

interface Traits {
  readonly node?: string;
  readonly zone?: string;
  readonly region?: string;
  readonly up?: boolean;
  readonly draining?: boolean;
  readonly diskFreeBytes?: number;
  readonly hasReadReplica?: boolean;
}

/** The controller runs on s1, s2 and s3, and group 1 on s1. By default, store sN has node nN, zone zN and region rN. */
function clusterOf(traits: readonly Traits[]) {
  const stores = traits.map((own, at) => ({
    ...storeRecord(`s${at + 1}`),
    node: `n${at + 1}`,
    zone: `z${at + 1}`,
    region: `r${at + 1}`,
    up: true,
    draining: false,
    diskFreeBytes: 1e12,
    diskTotalBytes: 1e12,
    ...own,
  }));
  const places = stores.map(({ storeId, incarnation }, at) => ({
    raftId: at + 1,
    storeId,
    storeIncarnation: incarnation,
  }));
  const controller = newGroupRecord(0, 1, places.slice(0, 3));
  const learners = places.filter((_, at) => traits[at]?.hasReadReplica);
  const groups = [{ ...newGroupRecord(1, 1, places.slice(0, 1)), learners }];
  const config: ClusterConfig = {
    ...EMPTY_CONFIG,
    number: 1,
    format: features.storeChoice,
    stores,
    controller,
    groups,
  };
  const status = { stores, groups: [controller] } as unknown as ScaleStatus;
  const running = stores.filter(({ up }) => up);
  const reports = new Map(
    running.map((vitals) => [vitals.storeId, { vitals, replicas: [] } as unknown as StoreReport]),
  );
  return { config, status, running, reports };
}

type Cluster = ReturnType<typeof clusterOf>;

/** Returns the store that the controller chooses for the voter on s3. */
function drain({ config, reports }: Cluster, together?: string[]): string | undefined {
  const { after } = new ControllerHarness().group.preview(
    drainCommand(config, reports, 's3', together),
    config,
  );
  return replacementsAhead(after)[0]?.to;
}

function doctor({ config, status, reports }: Cluster): StatusProblem[] {
  const problems: StatusProblem[] = [];
  findInPlacement({ config, groups: status.groups, reports, addProblem: (each) => void problems.push(each) });
  return problems;
}

// s3 shares the zone of s1, and must be replaced. s4 comes first, so it wins unless something counts against it.
describe.each<[string, Traits, string]>([
  ['is as good as s5', {}, 's4'],
  ['is down', { up: false }, 's5'],
  ['is draining', { draining: true }, 's5'],
  ['is full', { diskFreeBytes: 1e8 }, 's5'],
  ['shares a node with a voter', { node: 'n2' }, 's5'],
  ['shares a zone with a voter', { zone: 'z2' }, 's5'],
  ['shares a region with a voter', { region: 'r2' }, 's5'],
  ['holds a read replica', { hasReadReplica: true }, 's5'],
])('if s4 %s', (_, s4, expected) => {
  const cluster = clusterOf([{}, {}, { zone: 'z1' }, s4, {}]);
  const { config, status, running } = cluster;
  const voters = ['s1', 's2', expected];

  test(`drain chooses ${expected}`, () => {
    expect(drain(cluster)).toBe(expected);
  });

  test(`advise chooses ${expected}`, () => {
    const busy = {
      storeId: 's3',
      diskBytes: { daysUntilFull: null },
      utilization: { peak: 1, limit: 0.6, daysUntilFull: 3 },
    } as StoreOutlook;
    const groups = [{ gid: 1, replicas: ['s3', 's6', 's7'].map((storeId) => ({ storeId })) }];
    const stores = storesWithLoad(config, { ...status, groups });
    expect(planExpansion([busy], { stores, groups, shardCount: 8 }).join?.command).toBe(
      `flotilla join 2=${voters}`,
    );
  });

  test(`a drain that plans its moves chooses ${expected}`, () => {
    const shared = clusterOf([{}, {}, { zone: 'z1', node: 'n1' }, s4, {}]);
    const stores = shared.config.stores.map(({ node: _, ...store }) => store);
    expect(drainTargets({ ...shared.config, stores }, shared.status, ['s3'])).toMatchObject([
      { stores: voters },
    ]);
  });

  test(`scale chooses ${expected}`, () => {
    expect(idsOf(goalOf(config, status, { without: ['s3'] }).controller.voters)).toEqual(voters);
  });

  test(`self-repair chooses ${expected}`, () => {
    const live = new Map(running.map((store) => [store.storeId, store]));
    const { repairs } = planRepairs({
      config,
      live,
      overdue: new Map([['s3', 1]]),
      healthOf: () => ({ hasQuorum: true, bytes: 0 }),
    });
    expect(repairs).toMatchObject([{ to: expected }]);
  });

  test(`placement chooses ${expected}`, () => {
    expect(planRelocations(config, status, { 0: { survive: 'zone' } }, [0])).toMatchObject([{ to: voters }]);
  });

  test(`join chooses ${expected}`, () => {
    expect(placeGroups({ 2: undefined }, { ...status, groups: [] }, config)).toEqual({ 2: voters });
  });

  test(`doctor advises ${expected}`, () => {
    expect(doctor(cluster)).toMatchObject([{ command: `flotilla replace 0 --from s3 --to ${expected}` }]);
  });
});

test.each([
  ['eu eu us ap', {}, 1],
  ['eu eu eu eu', {}, 0],
  ['eu eu eu us', {}, 0],
  ['eu eu us ap', { regions: ['eu', 'us'] }, 0],
  ['eu eu us ap', { survive: 'zone' }, 0],
] as const)('in regions %s with policy %j, scale and doctor move %i voters', (regions, policy, moves) => {
  const cluster = clusterOf(regions.split(' ').map((region) => ({ region })));
  const config = { ...cluster.config, extensions: { placements: { default: policy } } };
  expect(goalOf(config, cluster.status, {}).replacements).toHaveLength(moves);
  expect(doctor({ ...cluster, config })).toHaveLength(moves);
  expect(placementWarnings({ 0: ['s1', 's2', 's3'] }, cluster.status, config)).toHaveLength(moves);
});

test('a region counts if its store has voters besides read replicas', () => {
  const cluster = clusterOf([{}, { region: 'r1' }, { hasReadReplica: true }, {}]);
  expect(goalOf(cluster.config, cluster.status, {}).replacements).toMatchObject([{ group: { gid: 0 } }]);
  expect(doctor(cluster)).toMatchObject([{ command: 'flotilla replace 0 --from s2 --to s4' }]);
});

test.each<[Traits[], string]>([
  [[{}, {}], 'flotilla scale'],
  [[{}, { zone: 'z4' }], ''],
  [[{}, { hasReadReplica: true }], ''],
])('with all voters in one zone and the spares %j, doctor advises "%s"', (spares, command) => {
  expect(doctor(clusterOf([{}, { zone: 'z1' }, { zone: 'z1' }, ...spares]))).toMatchObject([{ command }]);
});

test.each<[string, Traits]>([
  ['is draining', { draining: true }],
  ['would put a quorum on one node', { node: 'n1' }],
  ['would put a quorum in one zone', { zone: 'z1' }],
  ['holds read replicas', { hasReadReplica: true }],
])('a drain waits for a stopped spare if the running one %s', (_, s4) => {
  const cluster = clusterOf([{}, {}, {}, s4, { up: false }]);
  expect(drainTargets(cluster.config, cluster.status, ['s3'])).toEqual([]);
  expect(drain(cluster)).toBe('s5');
});

test('a drain avoids the stores that are drained next', () => {
  expect(drain(clusterOf([{}, {}, {}, {}, {}]), ['s3', 's4'])).toBe('s5');
});

test('in format 4, the controller ignores liveness and regions', () => {
  const cluster = clusterOf([{}, {}, {}, { up: false, region: 'r1' }, {}]);
  expect(drain({ ...cluster, config: { ...cluster.config, format: 4 } })).toBe('s4');
});

test('a voter on a store with only read replicas causes a warning', () => {
  const { config, status } = clusterOf([{}, {}, {}, { hasReadReplica: true }]);
  expect(placementWarnings({ 0: ['s1', 's2', 's4'] }, status, config)).toEqual([
    expect.stringContaining('store s4 holds only read replicas'),
  ]);
});

test.each<[Traits, RegExp]>([
  [{}, /^$/],
  [{ up: false }, /s4 does not answer/],
  [{ diskFreeBytes: 1e8 }, /s4 is short of disk space/],
])('the warning of a drain to a store with %j matches %s', (s4, warning) => {
  const { config, reports } = clusterOf([{}, {}, {}, s4]);
  const states = { reports, isConnected: () => false };
  expect(receiverWarning(config, [{ gid: 0, from: 's3', to: 's4' }], states)).toMatch(warning);
});

test('stores without a zone share one only in the drains of format 4', () => {
  const cluster = clusterOf([{ zone: '' }, {}, {}, { zone: '' }, {}]);
  expect(drain(cluster)).toBe('s4');
  expect(drain({ ...cluster, config: { ...cluster.config, format: 4 } })).toBe('s5');
});

test('join uses a store that is low on space if there is no other', () => {
  const { config, status } = clusterOf([{}, {}, { diskFreeBytes: 5e8 }]);
  expect(placeGroups({ 2: undefined }, { ...status, groups: [] }, config)).toEqual({ 2: ['s1', 's2', 's3'] });
});
