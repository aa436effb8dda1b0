import { EMPTY_CONFIG } from '@flotilla/controller';
import { type ClusterConfig, newGroupRecord, type StatusProblem } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { placeGroups } from '../../../packages/cli/src/members/placement.ts';
import { planRelocations } from '../../../packages/cli/src/members/relocations.ts';
import { drainTargets } from '../../../packages/client/src/scale/drain-targets.ts';
import { goalOf, idsOf, type ScaleStatus } from '../../../packages/client/src/scale/goal.ts';
import { storeRecord } from '../../../packages/controller/src/testing/harness.ts';
import { findInPlacement } from '../../../packages/store/src/admin/findings/placement.ts';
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
  const config: ClusterConfig = { ...EMPTY_CONFIG, stores, controller, groups };
  const status = { stores, groups: [controller] } as unknown as ScaleStatus;
  return { config, status, running: stores.filter(({ up }) => up) };
}

function doctor({ config, status, running }: ReturnType<typeof clusterOf>): StatusProblem[] {
  const problems: StatusProblem[] = [];
  const reports = new Map(running.map((vitals) => [vitals.storeId, { vitals } as unknown as StoreReport]));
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

  test(`a drain that plans its moves chooses ${expected}`, () => {
    const shared = clusterOf([{}, {}, { zone: 'z1', node: 'n1' }, s4, {}]);
    expect(drainTargets(shared.config, shared.status, ['s3'])).toMatchObject([{ stores: voters }]);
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
      nodeOf: (storeId) => live.get(storeId)?.node,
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
});

test('a drain whose only receiver is down is not refused', () => {
  const { config, status } = clusterOf([{}, {}, {}, { up: false }]);
  expect(drainTargets(config, status, ['s3'])).toEqual([]);
});

test('a restart of the right spare does not make a drain put a quorum in one zone', () => {
  const { config, status } = clusterOf([{}, {}, {}, { zone: 'z3', up: false }, { zone: 'z1' }]);
  expect(drainTargets(config, status, ['s3'])).toEqual([]);
});
