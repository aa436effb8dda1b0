import { EMPTY_CONFIG } from '@flotilla/controller';
import {
  type ClusterConfig,
  defaultPolicy,
  limits,
  MovePhase,
  newGroupRecord,
  type StatusPage,
} from '@flotilla/wire';
import { expect, test } from 'vitest';
import { startCommand } from '../findings/context.ts';
import type { ReplicaReport, StoreReport } from './report.ts';
import { type StatusSurvey, statusPage, wholeStatus } from './status.ts';

const SHARDS = 128;

/** Group 1 on store s1 owns all shards; those in `moving` have a move intent. */
function configOf(stores: number, moving: readonly number[] = []): ClusterConfig {
  const replicas = [{ raftId: 1, storeId: 's1', storeIncarnation: 'i' }];
  const group = (gid: number) => newGroupRecord(gid, 1, replicas);
  const intent = { moveId: 2, target: 2, phase: MovePhase.moving, paused: false, next: 0 };
  return {
    ...EMPTY_CONFIG,
    number: 3,
    controller: group(0),
    groups: [group(1)],
    shards: Array.from({ length: SHARDS }, (_, shard) => ({
      owner: 1,
      epoch: 1,
      pinned: false,
      intent: moving.includes(shard) ? intent : undefined,
    })),
    stores: Array.from({ length: stores }, (_, at) => ({
      storeId: `s${at + 1}`,
      incarnation: 'i',
      address: 'h:1',
      addressVersion: 1,
      zone: '',
      draining: false,
    })),
    policy: defaultPolicy,
    format: 1,
  };
}

function leader(gid: number, serving: readonly number[]): ReplicaReport {
  return {
    gid,
    incarnation: 1,
    raftId: 1,
    role: 'leader',
    term: 1,
    commitIndex: 1,
    appliedIndex: 1,
    matches: new Map(),
    frozen: [],
    broken: '',
    stuck: '',
    serving: serving.map((shard) => ({ shard, bytes: 0, rate: undefined })),
  };
}

function reportOf(storeId: string, replicas: readonly ReplicaReport[]): StoreReport {
  const disk = { diskFreeBytes: 1e12, diskTotalBytes: 1e12, diskRoom: 'enough', isStateSlow: false } as const;
  const times = { syncMs: 0, writeMs: 0, readMs: 0 };
  const vitals = { version: '1.0.0', aheadMs: 0, ...disk, ...times, links: [], conditions: [] };
  return { storeId, vitals, replicas, stuck: [] };
}

function makeStatus({ after, ...survey }: StatusSurvey & { readonly after: string }): StatusPage {
  // The configs have single replicas, about which only other clusters get advice.
  return statusPage(wholeStatus({ isDev: true, ...survey }), after);
}

function statusOf(config: ClusterConfig, missing: readonly number[] = [], after = ''): StatusPage {
  const serving = [...config.shards.keys()].filter((shard) => !missing.includes(shard));
  const report = reportOf('s1', [leader(0, []), leader(1, serving)]);
  return makeStatus({ clusterId: 'c', config, reports: new Map([['s1', report]]), after });
}

test.each([
  [7, 7, []],
  [9, 8, ['flotilla shards double --from 128 --plan']],
  [9, 1, ['']],
])('a shard of %i GiB among shards of %i GiB gets the commands %j', (largest, others, commands) => {
  const serving = Array.from({ length: SHARDS }, (_, shard) => ({
    shard,
    bytes: (shard === 5 ? largest : others) * 2 ** 30,
    rate: undefined,
  }));
  const reports = new Map([['s1', reportOf('s1', [leader(0, []), { ...leader(1, []), serving }])]]);
  const { problems } = makeStatus({ clusterId: 'c', config: configOf(1), reports, after: '' });
  const found = problems.filter(({ what }) => what.endsWith('is too large to balance'));
  expect(found.map(({ command }) => command)).toEqual(commands);
});

test('an unserved shard is an outage unless it is moving', () => {
  expect(statusOf(configOf(1, [3]), [3])).toMatchObject({ health: 'healthy', problems: [] });
  const stuck = statusOf(configOf(1, [4]), [3]);
  expect(stuck.health).toBe('unavailable');
  expect(stuck.problems[0]?.what).toBe('group 1 does not serve 1 of its 128 shards');
  expect(stuck.headline).toContain('1 of 128 shards is not served');
});

test('the shards of a stuck leader do not count as served', () => {
  const config = configOf(1);
  const stuck = { ...leader(1, [...config.shards.keys()]), stuck: 'stuck for 7 s' };
  const reports = new Map([['s1', reportOf('s1', [leader(0, []), stuck])]]);
  const { headline } = makeStatus({ clusterId: 'c', config, reports, after: '' });
  expect(headline).toContain('128 of 128 shards are not served');
});

test('counts all unserved shards even when the list is truncated', () => {
  const missing = Array.from({ length: 100 }, (_, shard) => shard);
  const { headline, groups } = statusOf(configOf(1), missing);
  expect(headline).toContain('100 of 128 shards are not served');
  expect(groups[1]?.shardsNotServing).toHaveLength(30);
});

test('a down store without replicas does not affect health', () => {
  const { health, headline, stores } = statusOf(configOf(2));
  expect([health, stores[1]?.up]).toEqual(['healthy', false]);
  expect(headline).toMatch(/^Healthy: 1 store up, /);
});

test('paginates stores and groups and repeats the headline on each page', () => {
  const config = configOf(26);
  const first = statusOf(config);
  expect([first.stores.length, first.groups.length, first.next]).toEqual([25, 2, '25']);
  const second = statusOf(config, [], first.next);
  expect([second.stores.map(({ storeId }) => storeId), second.groups, second.next]).toEqual([
    ['s26'],
    [],
    '',
  ]);
  expect(second.headline).toBe(first.headline);
  expect(statusOf(configOf(25)).next).toBe('');
});

/** Counts list items and object members recursively, as the codecs do. */
function elements(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  const inner = Object.values(value).filter((each) => each !== undefined);
  return inner.reduce((sum: number, each) => sum + elements(each), inner.length);
}

test('the largest page in an outage of a large cluster fits in one control message', () => {
  const count = 60;
  const config = configOf(count);
  const place = (raftId: number) => ({ raftId, storeId: `s${raftId}`, storeIncarnation: 'i' });
  const members = Array.from({ length: limits.replicasPerGroup }, (_, at) => place(at + 1));
  const change = { id: 2, add: place(8), remove: 7, cancelling: false };
  const groups = Array.from({ length: count }, (_, at) => ({
    ...newGroupRecord(at + 1, 1, members),
    change,
  }));
  const intent = { moveId: 2, target: 1, phase: MovePhase.moving, paused: false, next: 0 };
  const shards = Array.from({ length: 4_000 }, (_, shard) => ({
    owner: 1 + (shard % count),
    epoch: 1,
    pinned: false,
    intent: shard < 200 ? intent : undefined,
  }));
  const rate = { work: 1, operations: 1, cpuMs: 1 };
  const hot = Array.from({ length: 30 }, (_, at) => ({ shard: at * count, bytes: 1, rate }));
  const reports = new Map([['s1', reportOf('s1', [{ ...leader(1, []), serving: hot }])]]);
  const page = makeStatus({ clusterId: 'c', config: { ...config, groups, shards }, reports, after: '' });
  const lists = [page.problems, page.moves, page.hottest, page.groups[2]?.shardsNotServing];
  expect(lists.map((list) => list?.length)).toEqual([50, 100, 20, 30]);
  expect(elements({ ok: true, result: page })).toBeLessThanOrEqual(4_096);
});

test('the largest page with cut links fits in one control message', () => {
  const config = configOf(60);
  const place = (raftId: number) => ({ raftId, storeId: `s${raftId}`, storeIncarnation: 'i' });
  const members = Array.from({ length: limits.replicasPerGroup }, (_, at) => place(at + 1));
  const change = { id: 2, add: place(8), remove: 7, cancelling: false };
  const groups = config.stores.map((_, at) => ({ ...newGroupRecord(at + 1, 1, members), change }));
  const failed = { isUp: false, rttMs: 0, silentMs: 9_000, unansweredMs: 0, lastError: '' };
  const links = config.stores.map(({ storeId }) => ({ storeId, ...failed }));
  const reports = new Map(
    config.stores.map(({ storeId }) => {
      const report = reportOf(storeId, []);
      const others = links.filter((link) => link.storeId !== storeId);
      return [storeId, { ...report, vitals: { ...report.vitals, links: others } }];
    }),
  );
  const page = makeStatus({ clusterId: 'c', config: { ...config, groups }, reports, after: '' });
  expect(page.groups[1]?.replicas[0]?.cutFrom).toHaveLength(7);
  // The rest is for the moves, the hottest shards and the read replicas.
  expect(elements({ ok: true, result: page })).toBeLessThanOrEqual(2_048);
});

test('a follower that its leader has not measured counts only if a report shows that it has the committed entries', () => {
  const found = (match: number, commitIndex: number): string[] => {
    const config = configOf(2);
    const replicas = [
      ...(config.groups[0]?.replicas ?? []),
      { raftId: 2, storeId: 's2', storeIncarnation: 'i' },
    ];
    const groups = config.groups.map((group) => ({ ...group, replicas }));
    // On two nodes, the controller would lack a replica.
    const stores = config.stores.map((store) => ({ ...store, node: 'n' }));
    const matches = new Map([
      [1, 20_000],
      [2, match],
    ]);
    const leads = { ...leader(1, [...config.shards.keys()]), commitIndex: 20_000, matches };
    const follows: ReplicaReport = { ...leader(1, []), role: 'follower', raftId: 2, commitIndex };
    const reports = new Map([
      [
        's1',
        { ...reportOf('s1', [leader(0, []), leads]), lagging: [{ gid: 1, behind: [], unmeasured: [2] }] },
      ],
      ['s2', reportOf('s2', [follows])],
    ]);
    const { problems } = makeStatus({
      clusterId: 'c',
      config: { ...config, groups, stores },
      reports,
      after: '',
    });
    return problems.map(({ what }) => what);
  };
  expect(found(20_000, 1)).toEqual([]);
  expect(found(0, 20_000)).toEqual([]);
  expect(found(19_999, 19_999)).toEqual(['store s2 cannot take over, because it is behind']);
});

test.each([
  ['certificate has expired', /^renew the certificate.*no restart is needed$/, /^flotilla help cert$/],
  ['connect ECONNREFUSED', /^restart it with the same settings$/, /^flotilla store --id s2/],
])('the advice for a store whose dial fails with "%s"', (lastError, next, command) => {
  const config = configOf(2);
  const replicas = [
    ...(config.groups[0]?.replicas ?? []),
    { raftId: 2, storeId: 's2', storeIncarnation: 'i' },
  ];
  const groups = config.groups.map((group) => ({ ...group, replicas }));
  const report = reportOf('s1', [leader(0, []), leader(1, [...config.shards.keys()])]);
  const links = [{ storeId: 's2', isUp: false, rttMs: 0, silentMs: 9_000, unansweredMs: 0, lastError }];
  const reports = new Map([['s1', { ...report, vitals: { ...report.vitals, links } }]]);
  const { problems } = makeStatus({
    clusterId: 'c',
    config: { ...config, groups },
    reports,
    isDev: false,
    after: '',
  });
  expect(problems.find(({ what }) => what.endsWith('does not answer'))).toMatchObject({
    next: expect.stringMatching(next),
    command: expect.stringMatching(command),
  });
});

test('a leaderless group is an outage only if it owns shards', () => {
  const config = configOf(1);
  const fresh = { ...(config.groups[0] as (typeof config.groups)[number]), gid: 2 };
  const created = statusOf({ ...config, groups: [...config.groups, fresh] });
  expect(created.health).toBe('healthy');
  expect(created.problems.map(({ severity, what }) => `${severity}: ${what}`)).toEqual([
    'advice: group 2 has no leader yet',
  ]);
  const shards = config.shards.map((shard, at) => (at === 0 ? { ...shard, owner: 2 } : shard));
  const serving = statusOf({ ...config, groups: [...config.groups, fresh], shards });
  expect(serving.headline).toBe('Unavailable: group 2 has no leader; 1 of 128 shards is not served.');
  expect(serving.problems[0]?.evidence).toBe(
    'a quorum of its stores responds, but none of them is the leader',
  );
});

test('reports a slow log disk, exactly from the threshold, and slow checkpoints as advice', () => {
  const config = configOf(1);
  const healthy = reportOf('s1', [leader(0, []), leader(1, [...config.shards.keys()])]);
  const found = (syncMs: number, isStateSlow = false): string[] => {
    const report = { ...healthy, vitals: { ...healthy.vitals, syncMs, isStateSlow } };
    const { problems } = makeStatus({
      clusterId: 'c',
      config,
      reports: new Map([['s1', report]]),
      after: '',
    });
    return problems.map(({ severity, what }) => `${severity}: ${what}`);
  };
  expect(found(49.9)).toEqual([]);
  expect(found(50)).toEqual(['advice: the disk of store s1 is slow']);
  expect(found(0, true)).toEqual(['advice: store s1 cannot keep up with writes']);
});

test('suggests kubectl describe instead of a start command for a pod that is down', () => {
  const config = configOf(2);
  const [first, second] = config.stores;
  const address = 'flotilla-1.flotilla-peers.shop.svc:7401';
  const stores = [first, { ...second, address }] as ClusterConfig['stores'];
  expect(startCommand({ config: { ...config, stores } }, 's2')).toBe(
    'kubectl --namespace shop describe pod flotilla-1',
  );
  expect(startCommand({ config }, 's2')).toMatch(/^flotilla store --id s2 --listen h:1 --data /);
});
