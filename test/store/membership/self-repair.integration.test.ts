import type { ControllerGroup } from '@flotilla/controller';
import type { StatusPage } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { automaticAction } from '../../../packages/cli/src/cluster/members/automatic-actions.ts';
import type { ClusterFixture } from '../../support/store/cluster.ts';
import { expectMembers, sendAdmin, serving, write } from '../../support/store/membership.ts';

const DELAY_MS = 20_000;

/** The controller and group 1 run on s1 to s3, and s1 leads the controller. */
function repairing(count = 4): ClusterFixture {
  const cluster = serving(count);
  sendAdmin(cluster, 'policy', { replaceAfterMs: DELAY_MS });
  sendAdmin(cluster, 'transferLeader', { gid: 0, store: 's1' });
  return cluster;
}

function actions(cluster: ClusterFixture): string[] {
  const machine = cluster.leader(0).node.host.replica(0)?.machine as ControllerGroup;
  return Array.from({ length: machine.config.number }, (_, at) => machine.summaryAt(at + 1)).flatMap(
    (summary) => {
      const found = summary && automaticAction(summary);
      return found === undefined ? [] : [`${found.action}: ${found.reason}`];
    },
  );
}

function problems(cluster: ClusterFixture): string {
  const reply = sendAdmin(cluster, 'status', { after: '' });
  return reply.ok
    ? (reply.result as StatusPage).problems.map(({ what, next }) => `${what}: ${next}`).join('\n')
    : '';
}

/** Expects no action for most of the delay, and then the replacement of s3 by s4. */
function expectRepairAfterFullDelay(cluster: ClusterFixture): void {
  cluster.run(DELAY_MS - 2_000);
  expect(actions(cluster)).toEqual([]);
  expectMembers(cluster, 's1 s2 s4', 0);
  expectMembers(cluster, 's1 s2 s4', 1);
}

test('the replicas of a stopped store are rebuilt, and it deletes its own when it returns', () => {
  const cluster = repairing();
  cluster.store('s3').crash();
  expectRepairAfterFullDelay(cluster);
  expect(actions(cluster)).toEqual([
    expect.stringMatching(/^replace s3 by s4 in the controller group: store s3 was down for 2\d s$/),
    expect.stringMatching(/^replace s3 by s4 in group 1: store s3 was down for 2\d s$/),
  ]);
  expect(problems(cluster)).toContain('store s3 is down and holds no replicas');
  cluster.store('s3').start();
  expectMembers(cluster, 's1 s2 s4');
  cluster.store('s2').crash();
  write(cluster, 'a');
});

test('the delay holds if the controller rests, because it shares no group with the store', () => {
  const cluster = repairing(7);
  cluster.join([2, 's4', 's5', 's6']);
  cluster.settled();
  cluster.run(10_000);
  cluster.store('s6').crash();
  expect(cluster.until(() => actions(cluster).length > 0)).toBeLessThan(DELAY_MS + 3_000);
});

test('a store that returns briefly gets the full delay again', () => {
  const cluster = repairing();
  cluster.store('s3').crash();
  cluster.run(DELAY_MS - 5_000);
  cluster.store('s3').start();
  cluster.run(1_000);
  cluster.store('s3').crash();
  expectRepairAfterFullDelay(cluster);
});

test('a new controller leader waits for the full delay', () => {
  const cluster = repairing();
  cluster.store('s3').crash();
  cluster.run(DELAY_MS - 5_000);
  sendAdmin(cluster, 'transferLeader', { gid: 0, store: 's2' });
  expectRepairAfterFullDelay(cluster);
});

test('maintenance mode suspends repair, and the delay starts when it ends', () => {
  const cluster = repairing();
  sendAdmin(cluster, 'policy', { maintenance: true });
  cluster.store('s3').crash();
  cluster.run(2 * DELAY_MS);
  expect(problems(cluster)).toContain('maintenance mode is on');
  sendAdmin(cluster, 'policy', { maintenance: false });
  expectRepairAfterFullDelay(cluster);
});

test('nothing is repaired while many stores are down', () => {
  const cluster = repairing(5);
  sendAdmin(cluster, 'join', { groups: [{ gid: 2, stores: ['s1', 's2', 's5'] }] });
  cluster.store('s3').crash();
  cluster.store('s5').crash();
  cluster.run(2 * DELAY_MS);
  expect(problems(cluster)).toContain('self-repair is suspended');
  cluster.store('s5').freeBytes = 400_000_000;
  cluster.store('s5').start();
  expectRepairAfterFullDelay(cluster);
});

test('status announces a repair as soon as a widespread outage ends', () => {
  const cluster = repairing(5);
  sendAdmin(cluster, 'policy', { replaceAfterMs: 600_000 });
  sendAdmin(cluster, 'join', { groups: [{ gid: 2, stores: ['s1', 's2', 's5'] }] });
  cluster.store('s3').crash();
  cluster.store('s5').crash();
  cluster.run(2_000);
  cluster.store('s5').start();
  cluster.run(5_000);
  expect(problems(cluster)).not.toContain('self-repair is suspended');
  expect(problems(cluster)).toContain('self-repair may move the replicas of s3 to other stores');
});

test('a repair finishes if the store returns during the copy', () => {
  const cluster = repairing();
  cluster.store('s3').crash();
  cluster.until(() => cluster.store('s1').node.config.controller.change !== undefined);
  cluster.store('s3').start();
  expectMembers(cluster, 's1 s2 s4', 0);
  expectMembers(cluster, 's1 s2 s4', 1);
});

test('a store that returns keeps its replicas if their new store fails', () => {
  const cluster = repairing();
  cluster.store('s3').crash();
  cluster.until(() => cluster.store('s1').node.config.controller.change !== undefined);
  cluster.store('s4').crash();
  cluster.store('s3').start();
  cluster.run(2 * DELAY_MS);
  expectMembers(cluster, 's1 s2 s3', 0);
  expectMembers(cluster, 's1 s2 s3', 1);
});

test('a controller leader that is cut off repairs nothing, and is replaced itself', () => {
  const cluster = repairing();
  cluster.delayMs = (from, to) => (from === 's1' || to === 's1' ? 10 * DELAY_MS : 0.3);
  cluster.run(2 * DELAY_MS);
  expect(actions(cluster).map((text) => text.split(' in ')[0])).toEqual(Array(2).fill('replace s1 by s4'));
  expect(cluster.store('s1').events.filter((event) => event.startsWith('self-repair'))).toEqual([]);
});

test('a store that only the leader cannot reach keeps its replicas', () => {
  const cluster = repairing();
  cluster.delayMs = (from, to) => ([from, to].sort().join() === 's1,s3' ? 10 * DELAY_MS : 0.3);
  cluster.run(3 * DELAY_MS);
  expect(cluster.leader(0).links.isUp('s3')).toBe(false);
  expect(actions(cluster)).toEqual([]);
});

test('a store that hangs with open connections is replaced', () => {
  const cluster = repairing();
  cluster.delayMs = (from, to) => (from === 's3' || to === 's3' ? 10 * DELAY_MS : 0.3);
  cluster.run(2 * DELAY_MS);
  expect(actions(cluster)).toHaveLength(2);
});

test('status explains why no store can take the replicas, until one can', () => {
  const cluster = repairing();
  cluster.store('s4').freeBytes = 400_000_000;
  cluster.store('s3').crash();
  cluster.run(2 * DELAY_MS);
  expect(problems(cluster)).toContain('replicas of group 1 and the controller group: add disk space');
  cluster.store('s4').freeBytes = 10_000_000_000;
  expectMembers(cluster, 's1 s2 s4');
  cluster.run(5_000);
  expect(problems(cluster)).not.toContain('self-repair');
});

test('a repair whose new store also fails continues on another', () => {
  const cluster = repairing(6);
  cluster.store('s3').crash();
  const incoming = (): string | undefined => cluster.store('s1').node.config.controller.change?.add.storeId;
  cluster.until(() => incoming() !== undefined);
  const failed = incoming() as string;
  cluster.store(failed).crash();
  cluster.run(2 * DELAY_MS);
  const { replicas } = cluster.store('s1').node.config.controller;
  expect(replicas.map(({ storeId }) => cluster.store(storeId).isRunning)).toEqual([true, true, true]);
});

test('the rebuild after a lost disk is listed, and an operator replacement is not', () => {
  const cluster = repairing();
  sendAdmin(cluster, 'replace', { plan: false, gid: 1, from: 's2', to: 's4' });
  expectMembers(cluster, 's1 s3 s4');
  cluster.store('s4').wipe();
  cluster.store('s4').start();
  cluster.run(5_000);
  expect(actions(cluster)).toEqual([
    'rebuild all replicas of store s4: the store started with a different data directory',
  ]);
});
