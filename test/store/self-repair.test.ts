import type { ControllerGroup } from '@flotilla/controller';
import type { StatusPage } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { automaticAction } from '../../packages/cli/src/members/automatic-actions.ts';
import type { Bench } from './bench.ts';
import { expectMembers, sendAdmin, serving, write } from './membership.ts';

const DELAY_MS = 20_000;

/** The controller and group 1 run on s1 to s3, and s1 leads the controller. */
function repairing(count = 4): Bench {
  const bench = serving(count);
  sendAdmin(bench, 'policy', { replaceAfterMs: DELAY_MS });
  sendAdmin(bench, 'transferLeader', { gid: 0, store: 's1' });
  return bench;
}

function actions(bench: Bench): string[] {
  const machine = bench.leader(0).node.host.replica(0)?.machine as ControllerGroup;
  return Array.from({ length: machine.config.number }, (_, at) => machine.summaryAt(at + 1)).flatMap(
    (summary) => {
      const found = summary && automaticAction(summary);
      return found === undefined ? [] : [`${found.action}: ${found.reason}`];
    },
  );
}

function problems(bench: Bench): string {
  const reply = sendAdmin(bench, 'status', { after: '' });
  return reply.ok
    ? (reply.result as StatusPage).problems.map(({ what, next }) => `${what}: ${next}`).join('\n')
    : '';
}

/** Expects no action for most of the delay, and then the replacement of s3 by s4. */
function expectRepairAfterFullDelay(bench: Bench): void {
  bench.run(DELAY_MS - 2_000);
  expect(actions(bench)).toEqual([]);
  expectMembers(bench, 's1 s2 s4', 0);
  expectMembers(bench, 's1 s2 s4', 1);
}

test('the replicas of a stopped store are rebuilt, and it deletes its own when it returns', () => {
  const bench = repairing();
  bench.store('s3').crash();
  expectRepairAfterFullDelay(bench);
  expect(actions(bench)).toEqual([
    expect.stringMatching(/^replace s3 by s4 in the controller group: store s3 was down for 2\d s$/),
    expect.stringMatching(/^replace s3 by s4 in group 1: store s3 was down for 2\d s$/),
  ]);
  expect(problems(bench)).toContain('store s3 is down and holds no replicas');
  bench.store('s3').start();
  expectMembers(bench, 's1 s2 s4');
  bench.store('s2').crash();
  write(bench, 'a');
});

test('a store that returns briefly gets the full delay again', () => {
  const bench = repairing();
  bench.store('s3').crash();
  bench.run(DELAY_MS - 5_000);
  bench.store('s3').start();
  bench.run(1_000);
  bench.store('s3').crash();
  expectRepairAfterFullDelay(bench);
});

test('a new controller leader waits for the full delay', () => {
  const bench = repairing();
  bench.store('s3').crash();
  bench.run(DELAY_MS - 5_000);
  sendAdmin(bench, 'transferLeader', { gid: 0, store: 's2' });
  expectRepairAfterFullDelay(bench);
});

test('maintenance mode suspends repair, and the delay starts when it ends', () => {
  const bench = repairing();
  sendAdmin(bench, 'policy', { maintenance: true });
  bench.store('s3').crash();
  bench.run(2 * DELAY_MS);
  expect(problems(bench)).toContain('maintenance mode is on');
  sendAdmin(bench, 'policy', { maintenance: false });
  expectRepairAfterFullDelay(bench);
});

test('nothing is repaired while many stores are down', () => {
  const bench = repairing(5);
  sendAdmin(bench, 'join', { groups: [{ gid: 2, stores: ['s1', 's2', 's5'] }] });
  bench.store('s3').crash();
  bench.store('s5').crash();
  bench.run(2 * DELAY_MS);
  expect(problems(bench)).toContain('self-repair is suspended');
  bench.store('s5').freeBytes = 400_000_000;
  bench.store('s5').start();
  expectRepairAfterFullDelay(bench);
});

test('status announces a repair as soon as a widespread outage ends', () => {
  const bench = repairing(5);
  sendAdmin(bench, 'policy', { replaceAfterMs: 600_000 });
  sendAdmin(bench, 'join', { groups: [{ gid: 2, stores: ['s1', 's2', 's5'] }] });
  bench.store('s3').crash();
  bench.store('s5').crash();
  bench.run(2_000);
  bench.store('s5').start();
  bench.run(5_000);
  expect(problems(bench)).not.toContain('self-repair is suspended');
  expect(problems(bench)).toContain('self-repair may move the replicas of s3 to other stores');
});

test('a repair finishes if the store returns during the copy', () => {
  const bench = repairing();
  bench.store('s3').crash();
  bench.until(() => bench.store('s1').node.config.controller.change !== undefined);
  bench.store('s3').start();
  expectMembers(bench, 's1 s2 s4', 0);
  expectMembers(bench, 's1 s2 s4', 1);
});

test('a store that returns keeps its replicas if their new store fails', () => {
  const bench = repairing();
  bench.store('s3').crash();
  bench.until(() => bench.store('s1').node.config.controller.change !== undefined);
  bench.store('s4').crash();
  bench.store('s3').start();
  bench.run(2 * DELAY_MS);
  expectMembers(bench, 's1 s2 s3', 0);
  expectMembers(bench, 's1 s2 s3', 1);
});

test('a controller leader that is cut off repairs nothing, and is replaced itself', () => {
  const bench = repairing();
  bench.delayMs = (from, to) => (from === 's1' || to === 's1' ? 10 * DELAY_MS : 0.3);
  bench.run(2 * DELAY_MS);
  expect(actions(bench).map((text) => text.split(' in ')[0])).toEqual(Array(2).fill('replace s1 by s4'));
  expect(bench.store('s1').events.filter((event) => event.startsWith('self-repair'))).toEqual([]);
});

test('a store that only the leader cannot reach keeps its replicas', () => {
  const bench = repairing();
  bench.delayMs = (from, to) => ([from, to].sort().join() === 's1,s3' ? 10 * DELAY_MS : 0.3);
  bench.run(3 * DELAY_MS);
  expect(bench.leader(0).links.isUp('s3')).toBe(false);
  expect(actions(bench)).toEqual([]);
});

test('a store that hangs with open connections is replaced', () => {
  const bench = repairing();
  bench.delayMs = (from, to) => (from === 's3' || to === 's3' ? 10 * DELAY_MS : 0.3);
  bench.run(2 * DELAY_MS);
  expect(actions(bench)).toHaveLength(2);
});

test('status explains why no store can take the replicas, until one can', () => {
  const bench = repairing();
  bench.store('s4').freeBytes = 400_000_000;
  bench.store('s3').crash();
  bench.run(2 * DELAY_MS);
  expect(problems(bench)).toContain('replicas of group 1 and the controller group: add disk space');
  bench.store('s4').freeBytes = 10_000_000_000;
  expectMembers(bench, 's1 s2 s4');
  bench.run(5_000);
  expect(problems(bench)).not.toContain('self-repair');
});

test('a repair whose new store also fails continues on another', () => {
  const bench = repairing(6);
  bench.store('s3').crash();
  const incoming = (): string | undefined => bench.store('s1').node.config.controller.change?.add.storeId;
  bench.until(() => incoming() !== undefined);
  const failed = incoming() as string;
  bench.store(failed).crash();
  bench.run(2 * DELAY_MS);
  const { replicas } = bench.store('s1').node.config.controller;
  expect(replicas.map(({ storeId }) => bench.store(storeId).isRunning)).toEqual([true, true, true]);
});

test('the rebuild after a lost disk is listed, and an operator replacement is not', () => {
  const bench = repairing();
  sendAdmin(bench, 'replace', { plan: false, gid: 1, from: 's2', to: 's4' });
  expectMembers(bench, 's1 s3 s4');
  bench.store('s4').wipe();
  bench.store('s4').start();
  bench.run(5_000);
  expect(actions(bench)).toEqual([
    'rebuild all replicas of store s4: the store started with a different data directory',
  ]);
});
