import { MovePhase, newGroupRecord, type ShardRecord } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { controllerLimits } from '../format.ts';
import { ControllerHarness, joinCommand, refusedBy } from '../testing/harness.ts';
import { removeDepartedGroups } from './remove-group.ts';

/** Returns a cluster whose shards are owned by the given groups, all on `s1 s2 s3`. */
function serving(shardCount: number, ...gids: number[]): ControllerHarness {
  const harness = new ControllerHarness();
  harness.bootstrap(shardCount, 6);
  harness.ok(joinCommand(Object.fromEntries(gids.map((gid) => [gid, 's1 s2 s3']))));
  harness.doneAll();
  return harness;
}

function leave(...gids: number[]) {
  return { kind: 'leave', gids } as const;
}

test('a leave reassigns the shards of a group and removes it after the last move', () => {
  const harness = serving(12, 1, 2, 3);
  expect(harness.ok(leave(2))).toMatchObject({
    configNumber: 4,
    changed: true,
    message:
      'group 2 leaves\n4 shards move: 2 to group 1, 2 to group 3; see flotilla moves\ngroup 2 goes with the last shard',
  });
  expect(harness.config.cause).toBe('leave 2');
  expect(harness.config.groups.map((group) => group.leaving)).toEqual([false, true, false]);
  expect(harness.sizes()).toEqual({ 1: 6, 2: 0, 3: 6 });
  const moves = harness.open();
  expect(moves).toHaveLength(4);
  harness.ok({ kind: 'done', moves: moves.slice(0, 3) });
  expect(harness.config.groups).toHaveLength(3);
  harness.ok({ kind: 'done', moves });
  expect(harness.config.cause).toMatch(/^done move 4 of shard \d+; group 2 dismantled$/);
  expect(harness.config.groups.map((group) => group.gid)).toEqual([1, 3]);
});

test('several groups leave at once, and no shard goes to one that leaves as well', () => {
  const harness = serving(12, 1, 2, 3, 4);
  harness.ok(leave(4, 2));
  expect(harness.config.cause).toBe('leave 2, 4');
  expect(harness.open()).toHaveLength(6);
  for (const { intent } of harness.config.shards)
    if (intent !== undefined) expect([1, 3]).toContain(intent.target);
  harness.doneAll();
  expect(harness.sizes()).toEqual({ 1: 6, 3: 6 });
});

test('a leave removes an empty group immediately', () => {
  const harness = serving(2, 1, 2, 3);
  expect(harness.ok(leave(3)).message).toBe('group 3 leaves; group 3 dismantled');
  expect(harness.config.cause).toBe('leave 3; group 3 dismantled');
  expect(harness.config.groups.map((group) => group.gid)).toEqual([1, 2]);
});

test('the last groups cannot leave while they own shards', () => {
  const harness = serving(12, 1, 2);
  const both = refusedBy(harness, () => harness.run(leave(1, 2)));
  expect(both.code).toBe('no-group-left');
  expect(both.message).toContain('no other group stays');
  harness.ok(leave(1));
  expect(refusedBy(harness, () => harness.run(leave(2))).code).toBe('no-group-left');
  harness.doneAll();
  expect(refusedBy(harness, () => harness.run(leave(2))).code).toBe('no-group-left');
});

test('the last group may leave before it owns a shard, and is removed once its assignments are cancelled', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(4);
  harness.join({ 1: 's1' });
  harness.ok(leave(1));
  for (const { intent } of harness.config.shards) {
    expect(intent).toMatchObject({ moveId: 2, phase: MovePhase.cancelling, next: 0 });
  }
  harness.settleAll();
  expect(harness.config.groups).toEqual([]);
  expect(harness.config.shards.every((shard) => shard.owner === 0 && shard.epoch === 0)).toBe(true);
  harness.join({ 1: 's1' });
  harness.doneAll();
  expect(harness.config.shards.every((shard) => shard.owner === 1 && shard.epoch === 1)).toBe(true);
});

test('the next join moves the shards that the last group acquired while leaving', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(4);
  harness.join({ 1: 's1' });
  harness.ok(leave(1));
  harness.ok({ kind: 'tooLate', moves: harness.open() });
  harness.doneAll();
  expect(harness.config.groups).toMatchObject([{ gid: 1, leaving: true }]);
  expect(harness.config.shards.every((shard) => shard.owner === 1)).toBe(true);
  harness.join({ 2: 's2' });
  harness.doneAll();
  expect(harness.config.groups.map((group) => group.gid)).toEqual([2]);
  expect(harness.config.shards.every((shard) => shard.owner === 2 && shard.epoch === 2)).toBe(true);
});

test('a leave with an unknown group is refused entirely and lists the known groups', () => {
  const harness = serving(12, 1, 2);
  const response = refusedBy(harness, () => harness.run(leave(1, 9)));
  expect(response.code).toBe('unknown-group');
  expect(response.message).toBe('group 9 does not exist. Groups of this cluster: 1, 2');
});

test('a leave needs 1 to 256 distinct groups', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(1, 3);
  const gids = Array.from({ length: controllerLimits.groupsPerChange + 1 }, (_, at) => at + 1);
  const joinOf = (some: number[]) =>
    ({ kind: 'join', groups: some.map((gid) => ({ gid, stores: ['s1'] })) }) as const;
  harness.ok(joinOf(gids.slice(0, 200)));
  harness.ok(joinOf(gids.slice(200)));
  for (const bad of [[], [1, 1], gids]) {
    expect(refusedBy(harness, () => harness.run(leave(...bad))).code).toBe('bad-request');
  }
  const response = harness.ok(leave(...gids.slice(1)));
  expect(response.message.length).toBeLessThanOrEqual(4000);
  expect(harness.config.groups).toHaveLength(1);
});

test('a leave is idempotent', () => {
  const harness = serving(12, 1, 2, 3);
  harness.ok(leave(3));
  const config = harness.config;
  expect(harness.ok(leave(3))).toMatchObject({ changed: false, configNumber: config.number });
  expect(harness.config).toBe(config);
  harness.ok(leave(3, 2));
  expect(harness.config.cause).toBe('leave 2');
});

test('a join with the same stores cancels a leave, and all shards stay with their owners', () => {
  const harness = serving(12, 1, 2, 3);
  harness.ok(leave(3));
  const response = harness.ok(joinCommand({ 3: 's3 s2 s1' }));
  expect(response.message).toBe(
    'group 3 stays after all\n4 open moves are cancelled, as far as it is not too late',
  );
  expect(harness.config.cause).toBe('join 3');
  expect(harness.config.groups.every((group) => !group.leaving)).toBe(true);
  expect(harness.config.groups[2]?.incarnation).toBe(2);
  harness.settleAll();
  expect(harness.config.shards.every((shard) => shard.epoch === 1)).toBe(true);
  expect(harness.sizes()).toEqual({ 1: 4, 2: 4, 3: 4 });
});

test('a leaving group cannot be joined with other stores', () => {
  const harness = serving(12, 1, 2, 3);
  harness.ok(leave(3));
  const response = refusedBy(harness, () => harness.join({ 3: 's4 s5 s6' }));
  expect(response.code).toBe('group-exists');
  expect(response.message).toContain('it is leaving: wait until it is gone');
});

test('the ID of a removed group may be reused on any stores, with a new incarnation', () => {
  const harness = serving(12, 1, 2, 3);
  harness.ok(leave(3));
  harness.doneAll();
  harness.ok(joinCommand({ 3: 's4 s5 s6' }));
  expect(harness.config.groups[2]).toMatchObject({
    gid: 3,
    incarnation: harness.config.number,
    leaving: false,
  });
  harness.doneAll();
  expect(harness.sizes()).toEqual({ 1: 4, 2: 4, 3: 4 });
});

test('a leave immediately after a join returns every shard, even those past the commit point', () => {
  const harness = serving(12, 1, 2);
  const owners = harness.config.shards.map((shard) => shard.owner);
  harness.ok(joinCommand({ 3: 's4 s5 s6' }));
  const [first, second, ...others] = harness.open();
  if (first === undefined || second === undefined)
    throw new Error('a join of a third group moves four shards');
  harness.ok({ kind: 'done', moves: [first] });
  harness.ok(leave(3));
  harness.ok({ kind: 'cancelled', moves: others });
  harness.ok({ kind: 'tooLate', moves: [second] });
  expect(harness.config.shards[second.shard]?.intent).toMatchObject({
    moveId: second.moveId,
    target: 3,
    phase: MovePhase.moving,
    next: owners[second.shard],
  });
  harness.ok({ kind: 'done', moves: [second] });
  expect(harness.config.shards[second.shard]).toMatchObject({
    owner: 3,
    epoch: 2,
    intent: { moveId: harness.config.number, target: owners[second.shard], next: 0 },
  });
  harness.doneAll();
  expect(harness.config.shards.map((shard) => shard.owner)).toEqual(owners);
  expect(harness.config.groups.map((group) => group.gid)).toEqual([1, 2]);
});

test('a leaving group remains while it is an owner, a target or a next destination', () => {
  const group = { ...newGroupRecord(3, 1, []), leaving: true };
  const idle = { owner: 1, epoch: 1, intent: undefined, pinned: false };
  const intent = { moveId: 2, target: 2, phase: MovePhase.cancelling, paused: false, next: 0 };
  const left = (...shards: ShardRecord[]) =>
    removeDepartedGroups([group, { ...group, gid: 4, leaving: false }], shards).groups;
  expect(left(idle, { ...idle, intent })).toHaveLength(1);
  expect(left(idle, { ...idle, owner: 3 })).toHaveLength(2);
  expect(left(idle, { ...idle, intent: { ...intent, target: 3 } })).toHaveLength(2);
  expect(left(idle, { ...idle, intent: { ...intent, next: 3 } })).toHaveLength(2);
});

test('a leaving group remains while it is the target of a cancelling move', () => {
  const harness = serving(12, 1, 2);
  harness.ok(joinCommand({ 3: 's4 s5 s6' }));
  harness.ok(leave(3));
  expect(harness.config.groups).toHaveLength(3);
  const moves = harness.open();
  harness.ok({ kind: 'cancelled', moves: moves.slice(1) });
  expect(harness.config.groups).toHaveLength(3);
  harness.ok({ kind: 'cancelled', moves });
  expect(harness.config.cause).toMatch(/^cancelled move 4 of shard \d+; group 3 dismantled$/);
  expect(harness.config.groups).toHaveLength(2);
});

test('a leave, even when repeated, lists exactly the paused moves that block it', () => {
  const harness = serving(12, 1, 2);
  const moveId = harness.ok(joinCommand({ 3: 's1 s2 s3' })).configNumber;
  harness.ok({ kind: 'pause', moveId, shard: undefined });
  const line = `move ${moveId} of shards 0-1 is paused and holds this up: flotilla resume ${moveId}`;
  expect(harness.ok(leave(1)).message.split('\n').at(-1)).toBe(line);
  expect(harness.ok(leave(1)).message).toBe(`group 1 is leaving already; see flotilla moves\n${line}`);
  harness.ok({ kind: 'resume', moveId, shard: undefined });
  expect(harness.ok(leave(1)).message).not.toContain('paused');
});

test('a paused move that a leave cancels does not block it', () => {
  const harness = serving(12, 1, 2);
  const moveId = harness.ok(joinCommand({ 3: 's1 s2 s3' })).configNumber;
  harness.ok({ kind: 'pause', moveId, shard: undefined });
  expect(harness.ok(leave(3)).message).not.toContain('paused');
});
