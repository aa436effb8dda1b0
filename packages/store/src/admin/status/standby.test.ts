import { EMPTY_CONFIG } from '@flotilla/controller';
import type { ClusterConfig, GroupStatus, StatusProblem } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { findInStandby } from '../findings/standby.ts';
import { summarizeHealth } from './health-summary.ts';
import type { StoreReport } from './report.ts';
import { type Progress, reportedStandby, standbyStatusOf } from './standby.ts';

const NOW = 1_000_000;
const aged = (ms: number) => ({ point: { id: 'point', time: NOW - ms }, newestTime: NOW - ms });
const current: Progress = {
  role: 'following',
  sourceClusterId: 'c1',
  contactAt: NOW,
  completedAt: NOW,
  heartbeatMs: 10_000,
  problem: undefined,
  begun: undefined,
  ...aged(2_000),
};
const config = {
  ...EMPTY_CONFIG,
  shards: [{ owner: 1 }],
  extensions: { standby: { role: 'standby' } },
} as unknown as ClusterConfig;

/** The state, the headline and the findings, if store s1 has this progress. */
function textOf(change: Partial<Progress>, leader = 's1'): string {
  const groups = [{ gid: 1, leader, replicas: [] }] as unknown as GroupStatus[];
  const reports = new Map([
    [
      's1',
      { standby: standbyStatusOf({ ...current, ...change }, { wallMs: NOW, logMs: NOW }) } as StoreReport,
    ],
  ]);
  const problems: StatusProblem[] = [];
  findInStandby({ config, groups, reports, addProblem: (problem) => problems.push(problem) });
  const standby = reportedStandby(config, groups, reports);
  const { headline } = summarizeHealth({ config, groups, stores: [], problems, observer: 's1', standby });
  return `${standby?.state} ${headline} ${JSON.stringify(problems)}`;
}

test.each<[string, Partial<Progress>, RegExp]>([
  ['a current standby', {}, /^following Healthy: standby of cluster c1 with a lag of 2 s.*no clients/],
  ['both limits reached', { ...aged(60_000), contactAt: NOW - 30_000 }, /^following Healthy/],
  ['an idle primary with a long heartbeat', { ...aged(180_000), heartbeatMs: 60_000 }, /^following Healthy/],
  ['three missed heartbeats', { ...aged(180_001), heartbeatMs: 60_000 }, /^no-points Degraded/],
  ['a stopped archiver', aged(60_001), /^no-points Degraded.*check the primary and its archiver/],
  ['no heartbeat', { ...aged(60_001), heartbeatMs: 0 }, /^no-points Degraded.*--heartbeat/],
  ['a slow follower', { ...aged(60_001), newestTime: NOW }, /^lagging Degraded/],
  [
    'a slow follower of points dated ahead',
    { ...aged(-1_000), newestTime: NOW + 61_001 },
    /^lagging Degraded/,
  ],
  ['a stopped follower', { contactAt: NOW - 30_001 }, /^no-follower Degraded/],
  ['a first load', { point: undefined }, /^loading Degraded/],
  ['an abandoned load', { point: undefined, contactAt: 0 }, /^no-follower Degraded/],
  [
    'a gap',
    { problem: { reason: 'missing-point', message: 'point 7 is gone' } },
    /^stopped Degraded.*point 7 is gone/,
  ],
  [
    'a mismatch',
    { problem: { reason: 'digest-mismatch', message: '' }, contactAt: 0 },
    /^stopped Unavailable.*cannot be promoted/,
  ],
  [
    'a partly applied point that is lost',
    { begun: { id: 'next', time: NOW }, problem: { reason: 'missing-point', message: '' } },
    /^stopped Unavailable.*cannot be promoted/,
  ],
  ['a begun promotion', { role: 'promoting', contactAt: 0 }, /^promoting Unavailable/],
  ['a committed promotion', { role: 'opening' }, /^promoting Unavailable/],
  ['a demotion', { role: 'demoted' }, /^demoted Unavailable: this cluster is demoted/],
])('the status of %s', (_, change, expected) => {
  expect(textOf(change)).toMatch(expected);
});

test('the report of a deposed leader does not make a standby healthy', () => {
  expect(textOf({}, 's2')).toMatch(/^unknown Degraded/);
});
