import { expect, test } from 'vitest';
import type { ControllerCommand } from '../commands/command.ts';
import { ControllerHarness, refusedBy, storeRecord } from '../testing/harness.ts';
import { openStep } from './members.ts';
import { stepText } from './targets.ts';

/** A cluster that was upgraded to format 2, with the controller on s1 to s3. */
function upgraded(): ControllerHarness {
  const harness = new ControllerHarness();
  harness.bootstrap(4, 5);
  const incarnations = harness.config.stores.map(({ storeId, incarnation }) => `${storeId}/${incarnation}`);
  harness.ok({ kind: 'setFormat', format: 2, incarnations });
  return harness;
}

function setReplicas(stores: string, unavailable: readonly string[] = []): ControllerCommand {
  return { kind: 'setReplicas', gid: 0, stores: stores.split(' ').filter(Boolean), unavailable };
}

function policy(extensions: object): ControllerCommand {
  return {
    kind: 'policy',
    auto: undefined,
    moveBytesPerSecond: undefined,
    movesPerStore: undefined,
    extensions,
  };
}

/** Ends all changes of the controller group, restarting before each, and lists them. */
function finish(harness: ControllerHarness): string[] {
  const steps: string[] = [];
  for (; harness.config.controller.change !== undefined; harness.reload()) {
    const { controller } = harness.config;
    const isCancelled = controller.change?.cancelling === true;
    steps.push(`${isCancelled ? 'do not ' : ''}${stepText(openStep(controller))}`);
    harness.endChanges(isCancelled ? 'membersUnchanged' : 'membersChanged');
  }
  expect(harness.config.extensions).toBeUndefined();
  return steps;
}

test('replacements come first, and unavailable replicas go first', () => {
  const harness = upgraded();
  harness.ok(setReplicas('s4', ['s3']));
  expect(finish(harness)).toEqual(['replace s3 by s4', 'remove s1', 'remove s2']);
});

test('a later request cancels an open change that does not lead to it', () => {
  const harness = upgraded();
  harness.ok(setReplicas('s1 s2 s3 s4'));
  harness.ok(setReplicas('s1 s2 s3 s5'));
  expect(finish(harness)).toEqual(['do not add s4', 'add s5']);
});

test('a cancellation that comes too late is undone by the new target', () => {
  const harness = upgraded();
  harness.ok(setReplicas('s1 s2 s3 s4'));
  harness.ok(setReplicas('s1 s2 s3'));
  harness.endChanges('membersChanged');
  expect(finish(harness)).toEqual(['remove s4']);
});

test.each<ControllerCommand>([
  { kind: 'cancelReplace', gid: 0 },
  { kind: 'drain', store: 's4' },
])('$kind drops the remaining steps', (command) => {
  const harness = upgraded();
  harness.ok(setReplicas('s1 s2 s3 s4 s5'));
  harness.ok(command);
  expect(finish(harness)).toEqual(['do not add s4']);
});

test('a lost replica that stays is rebuilt before the next step', () => {
  const harness = upgraded();
  harness.ok(setReplicas('s1 s2 s3 s4 s5'));
  harness.ok({ kind: 'registerStore', ...storeRecord('s2'), incarnation: 'new', format: 2 });
  expect(finish(harness)).toEqual(['add s4', 'replace s2 by s2', 'add s5']);
});

test('a retry gets the first answer although the leader now sees other stores down', () => {
  const harness = upgraded();
  const first = harness.ok(setReplicas('s1'), 'r1');
  expect(harness.ok(setReplicas('s1', ['s2']), 'r1')).toEqual(first);
});

test('invalid store lists and busy groups are refused', () => {
  const harness = upgraded();
  const codeOf = (stores: string): string => refusedBy(harness, () => harness.run(setReplicas(stores))).code;
  expect(['', 's1 s1', 's9'].map(codeOf)).toEqual(['bad-replicas', 'bad-replicas', 'unknown-store']);
  harness.ok({ kind: 'drain', store: 's1' });
  expect(['s1', 's2'].map(codeOf)).toEqual(['store-draining', 'change-open']);
});

test('self-repair is off after an upgrade, and apply checks the policy again', () => {
  const harness = upgraded();
  const repairs = (downMs: number): boolean =>
    harness.ok({ kind: 'repair', gid: 0, from: 's3', to: 's5', downMs }).changed;
  expect(repairs(3_600_000)).toBe(false);
  expect(harness.run(policy({ replaceAfterMs: 999 })).ok).toBe(false);
  harness.ok(policy({ replaceAfterMs: 1_000, maintenance: true }));
  expect(repairs(1_000)).toBe(false);
  harness.ok(policy({ maintenance: false }));
  expect([999, 1_000, 1_000].map(repairs)).toEqual([false, true, false]);
  expect(finish(harness)).toEqual(['replace s3 by s5']);
});

test('a new cluster repairs after ten minutes and compacts automatically', () => {
  const harness = new ControllerHarness();
  const store = storeRecord('s1');
  const replicas = [{ raftId: 1, storeId: 's1', storeIncarnation: store.incarnation }];
  harness.ok({ kind: 'found', clusterId: 'c', shardCount: 1, replicas, stores: [store], format: 2 });
  expect(harness.config.policy).toMatchObject({ replaceAfterMs: 600_000, autoCompact: true });
});

test('a repair keeps the order in which unavailable replicas are removed', () => {
  const harness = upgraded();
  harness.ok(policy({ replaceAfterMs: 1_000 }));
  harness.ok(setReplicas('s4', ['s3']));
  harness.ok({ kind: 'repair', gid: 0, from: 's4', to: 's5', downMs: 1_000 });
  expect(finish(harness)).toEqual(['do not replace s3 by s4', 'replace s3 by s5', 'remove s1', 'remove s2']);
});

test('a drain counts the replica that is being added', () => {
  const harness = upgraded();
  harness.ok(setReplicas('s1 s2 s3 s4 s5'));
  harness.endChanges('membersChanged');
  expect(refusedBy(harness, () => harness.run({ kind: 'drain', store: 's1' }))).toMatchObject({
    code: 'too-few-stores',
    message: expect.stringContaining('needs 5 stores, and only 4 would be left'),
  });
  harness.ok({ kind: 'drain', store: 's5' });
  expect(finish(harness)).toEqual(['do not add s5']);
});

test.each([
  [90_000, '90 s'],
  [150_000, '2 min 30 s'],
  [600_000, '10 min'],
])('a delay of %i ms is confirmed as %s', (replaceAfterMs, text) => {
  expect(upgraded().ok(policy({ replaceAfterMs })).message).toMatch(new RegExp(`after ${text}$`));
});
