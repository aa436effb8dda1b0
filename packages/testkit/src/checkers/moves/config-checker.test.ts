import { Xxh64 } from '@flotilla/base';
import {
  type ClusterConfig,
  defaultPolicy,
  MovePhase,
  MoveStep,
  newGroupRecord,
  type ShardRecord,
} from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ConfigChecker } from './config-checker.ts';
import { A, B, FakeGroups, SHARD } from './fake-groups.fixture.ts';
import { MoveTally } from './move-tally.ts';

const group = ({ gid, incarnation }: typeof A): ClusterConfig['controller'] =>
  newGroupRecord(gid, incarnation, [{ raftId: 1, storeId: `s${gid}`, storeIncarnation: 'x' }]);

const empty: ShardRecord = { owner: 0, epoch: 0, intent: undefined, pinned: false };

function configOf(number: number, shard: Partial<ShardRecord>, groups = [A, B]): ClusterConfig {
  return {
    number,
    cause: 'test',
    author: 'test',
    atMs: 0,
    shards: [empty, empty, empty, { ...empty, ...shard }],
    groups: groups.map(group),
    controller: group({ gid: 0, incarnation: 1 }),
    stores: [],
    policy: defaultPolicy,
    format: 1,
  };
}

const intent = (moveId: number, target: number): ShardRecord['intent'] => ({
  moveId,
  target,
  phase: MovePhase.moving,
  paused: false,
  next: 0,
});

/** Returns a checker that has seen the first assignment to group 1 and the intent to move to group 2. */
function ordered(groups: FakeGroups): ConfigChecker {
  const checker = new ConfigChecker(groups.checker, new Xxh64());
  for (let number = 1; number < 10; number++) checker.decided(configOf(number, {}));
  checker.decided(configOf(10, { intent: intent(10, 1) }));
  for (let number = 11; number < 20; number++) checker.decided(configOf(number, { owner: 1, epoch: 1 }));
  checker.decided(configOf(20, { owner: 1, epoch: 1, intent: intent(20, 2) }));
  return checker;
}

test('a config follows what the groups decided', () => {
  const groups = new FakeGroups().moved();
  const early = new ConfigChecker(groups.checker, new Xxh64());
  // Group 1 no longer serves the shard, so these configs contradict the logs.
  for (let number = 1; number < 10; number++) early.decided(configOf(number, {}));
  early.decided(configOf(10, { intent: intent(10, 1) }));
  expect(() => early.decided(configOf(11, { owner: 1, epoch: 1 }))).toThrow(
    'group 1 owns it at epoch 1, and',
  );
});

test('an owner changes only once the target serves', () => {
  const groups = new FakeGroups().copied();
  const checker = ordered(groups);
  expect(() => checker.decided(configOf(21, { owner: 2, epoch: 2 }))).toThrow(
    'group 2 owns it at epoch 2, and',
  );
});

test('a completed move is accepted and counted', () => {
  const groups = new FakeGroups().copied();
  const checker = ordered(groups);
  const tally = new MoveTally();
  tally.changed(
    configOf(20, { owner: 1, epoch: 1, intent: intent(20, 2) }),
    configOf(19, { owner: 1, epoch: 1 }),
  );
  const leaves = { state: 'frozen', fence: 20, moveId: 20, timeFloor: 2_000 } as const;
  const freeze = { step: MoveStep.freeze, shard: SHARD, moveId: 20, epoch: 2, pos: 0, target: 2 } as const;
  groups.step(A, freeze, leaves);
  tally.storesHit(['s1']);
  tally.stepped(freeze, groups.factsOf(A));
  tally.storesHit(['s3']);
  groups.activate();
  checker.decided(configOf(21, { owner: 2, epoch: 2 }));
  tally.changed(
    configOf(21, { owner: 2, epoch: 2 }),
    configOf(20, { owner: 1, epoch: 1, intent: intent(20, 2) }),
  );
  // One fault preceded the first step; the other hit an unrelated store.
  expect(tally.counts).toEqual({ begun: 1, done: 1, cancelled: 0, restarted: 0, hit: 0 });
});

test('an intent is removed only after its source has closed the move', () => {
  const groups = new FakeGroups().copied();
  const checker = ordered(groups);
  expect(() => checker.decided(configOf(21, { owner: 1, epoch: 1 }))).toThrow(
    'move 20 is withdrawn while group 1 is serving, fence 10',
  );
  const cancelled = new FakeGroups().copied();
  const calm = ordered(cancelled);
  const cancel = { step: MoveStep.cancel, shard: SHARD, moveId: 20 } as const;
  cancelled.step(A, cancel, { fence: 20, opened: undefined });
  calm.decided(configOf(21, { owner: 1, epoch: 1 }));
});

test('rejects skipped numbers, epoch jumps and removal of a group that holds data', () => {
  const groups = new FakeGroups().copied();
  expect(() => ordered(groups).decided(configOf(22, {}))).toThrow('it follows config 20');
  expect(() => ordered(groups).decided(configOf(21, { owner: 1, epoch: 2, intent: intent(20, 2) }))).toThrow(
    'epoch 1 becomes 2, owner 1 becomes 1',
  );
  const gone = configOf(21, { owner: 1, epoch: 1, intent: intent(20, 2) }, [B]);
  expect(() => ordered(groups).decided(gone)).toThrow('group 1.5 was removed, but shard 3 refers to it');
});

test('configs with the same number must be identical', () => {
  const groups = new FakeGroups().copied();
  const checker = ordered(groups);
  checker.held('s1', configOf(19, { owner: 1, epoch: 1 }));
  expect(() => checker.held('s1', configOf(19, { owner: 2, epoch: 1 }))).toThrow('s1 has a different config');
  expect(() => checker.held('s1', configOf(21, {}))).toThrow('s1 has it, and the controller group does not');
});

test('a store must not revert to an older config', () => {
  const checker = ordered(new FakeGroups().copied());
  const [older, newer] = [18, 19].map((number) => configOf(number, { owner: 1, epoch: 1 }));
  checker.held('s1', newer as ClusterConfig, older);
  expect(() => checker.held('s1', older as ClusterConfig, newer)).toThrow('s1 reverted to it from config 19');
});
