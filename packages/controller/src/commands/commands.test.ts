import { GID_MAX } from '@flotilla/base';
import { limits, newGroupRecord, type ReplicaPlace } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { controllerLimits } from '../format.ts';
import { ControllerHarness, joinCommand, refusedBy, storeRecord } from '../testing/harness.ts';
import type { BootstrapCommand } from './bootstrap.ts';

function bootstrapped(shardCount = 64, stores = 6): ControllerHarness {
  const harness = new ControllerHarness();
  harness.bootstrap(shardCount, stores);
  return harness;
}

const bootstrapCommand: BootstrapCommand = {
  kind: 'found',
  clusterId: 'c1',
  shardCount: 8,
  replicas: [{ raftId: 1, storeId: 's1', storeIncarnation: 's1-a' }],
  stores: [storeRecord('s1')],
};

test('bootstrap sets the members of the controller group and is idempotent', () => {
  const harness = new ControllerHarness();
  harness.ok(bootstrapCommand);
  expect(harness.config.controller).toEqual(newGroupRecord(0, 0, bootstrapCommand.replicas));
  expect(harness.group.clusterId).toBe('c1');
  harness.ok({ kind: 'registerStore', ...storeRecord('s2') });
  expect(harness.ok(bootstrapCommand)).toMatchObject({ changed: false, configNumber: 2 });
  expect(harness.config.shards).toHaveLength(8);
});

test('a second bootstrap with another ID or shard count is refused', () => {
  const harness = new ControllerHarness();
  harness.ok(bootstrapCommand);
  const otherId = refusedBy(harness, () => harness.run({ ...bootstrapCommand, clusterId: 'c2' }));
  expect(otherId).toMatchObject({ code: 'other-cluster' });
  expect(otherId.message).toContain('c1');
  expect(refusedBy(harness, () => harness.run({ ...bootstrapCommand, shardCount: 9 }))).toMatchObject({
    code: 'other-cluster',
  });
});

test('a bootstrap whose members do not match its stores is refused', () => {
  const replica = bootstrapCommand.replicas[0] as ReplicaPlace;
  const bad: Partial<BootstrapCommand>[] = [
    { replicas: [] },
    { replicas: [{ ...replica, storeIncarnation: 'other' }] },
    { replicas: [{ ...replica, storeId: 's2' }] },
    { replicas: [replica, { ...replica, raftId: 2 }] },
    { replicas: [replica, { ...replica, storeId: 's2', storeIncarnation: 's2-a' }] },
    { stores: [storeRecord('s1'), storeRecord('s1')] },
    { shardCount: 0 },
  ];
  for (const part of bad) {
    const harness = new ControllerHarness();
    refusedBy(harness, () => harness.run({ ...bootstrapCommand, ...part }));
  }
});

test('a cluster has at most 4,096 shards', () => {
  const harness = new ControllerHarness();
  const most = { ...bootstrapCommand, shardCount: limits.shardCountMax };
  refusedBy(harness, () => harness.run({ ...most, shardCount: limits.shardCountMax + 1 }));
  harness.ok(most);
  harness.join({ 1: 's1' });
  expect(harness.sizes()).toEqual({ 1: 4096 });
  harness.doneAll();
  harness.reload();
  expect(harness.config.shards.every((shard) => shard.owner === 1 && shard.epoch === 1)).toBe(true);
});

test('the first join assigns all shards, half each, by moves without a source', () => {
  const harness = bootstrapped(64);
  const response = harness.ok(joinCommand({ 2: 's3 s2 s1', 1: 's1 s2 s3' }));
  expect(response.message).toBe(
    'group 1 founded on s1, s2, s3\ngroup 2 founded on s3, s2, s1\n64 shards are assigned: 32 to group 1, 32 to group 2',
  );
  expect(harness.config.cause).toBe('join 1, 2');
  expect(harness.sizes()).toEqual({ 1: 32, 2: 32 });
  expect(harness.config.groups.map((group) => [group.gid, group.incarnation])).toEqual([
    [1, 2],
    [2, 2],
  ]);
  expect(harness.config.groups[1]?.replicas).toEqual([
    { raftId: 1, storeId: 's3', storeIncarnation: 's3-a' },
    { raftId: 2, storeId: 's2', storeIncarnation: 's2-a' },
    { raftId: 3, storeId: 's1', storeIncarnation: 's1-a' },
  ]);
  for (const shard of harness.config.shards) {
    expect(shard).toMatchObject({ owner: 0, epoch: 0, intent: { moveId: 2, phase: 0, paused: false } });
  }
});

test('done gives the shard to its target at the next epoch and closes the move', () => {
  const harness = bootstrapped(4);
  harness.join({ 5: 's1' });
  const response = harness.ok({ kind: 'done', moves: [{ shard: 2, moveId: 2 }] });
  expect(response).toMatchObject({ configNumber: 3, changed: true, message: '1 move done' });
  expect(harness.config.cause).toBe('done move 2 of shard 2');
  expect(harness.config.shards[2]).toEqual({ owner: 5, epoch: 1, intent: undefined, pinned: false });
  expect(harness.config.shards[1]?.owner).toBe(0);
});

test('done has no effect unless it names the open move', () => {
  const harness = bootstrapped(4);
  harness.join({ 5: 's1' });
  const moves = [
    { shard: 0, moveId: 1 },
    { shard: 1, moveId: 3 },
  ];
  expect(harness.ok({ kind: 'done', moves })).toMatchObject({ changed: false, configNumber: 2 });
  harness.doneAll();
  expect(harness.ok({ kind: 'done', moves: [{ shard: 0, moveId: 2 }] })).toMatchObject({
    changed: false,
    configNumber: 3,
  });
  expect(harness.config.shards[0]?.epoch).toBe(1);
});

test('one done command finishes many shards in one config and ignores duplicates', () => {
  const harness = bootstrapped(4);
  harness.join({ 5: 's1' });
  const moves = [3, 0, 1, 0, 9].map((shard) => ({ shard: shard % 9, moveId: shard === 1 ? 1 : 2 }));
  expect(harness.ok({ kind: 'done', moves })).toMatchObject({ configNumber: 3, message: '2 moves done' });
  expect(harness.config.cause).toBe('done move 2 of shards 0, 3');
  expect(harness.config.shards.map((shard) => shard.epoch)).toEqual([1, 0, 0, 1]);
});

test('a done command with an out-of-range shard is refused entirely', () => {
  const harness = bootstrapped(4);
  harness.join({ 5: 's1' });
  const moves = [
    { shard: 0, moveId: 2 },
    { shard: 4, moveId: 2 },
  ];
  expect(refusedBy(harness, () => harness.run({ kind: 'done', moves }))).toMatchObject({
    code: 'bad-request',
  });
});

test('a join is idempotent, in any order of stores', () => {
  const harness = bootstrapped();
  harness.join({ 1: 's1 s2 s3' });
  const config = harness.config;
  const response = harness.ok(joinCommand({ 1: 's3 s1 s2' }));
  expect(response).toMatchObject({ changed: false, configNumber: 2 });
  expect(response.message).toBe('group 1 exists on these stores already');
  expect(harness.config).toBe(config);
});

test('a join of an existing and a new group creates the new one', () => {
  const harness = bootstrapped();
  harness.join({ 1: 's1 s2 s3' });
  expect(harness.ok(joinCommand({ 1: 's1 s2 s3', 2: 's4 s5 s6' }))).toMatchObject({ changed: true });
  expect(harness.config.cause).toBe('join 2');
  expect(harness.config.groups.map((group) => [group.gid, group.incarnation])).toEqual([
    [1, 2],
    [2, 3],
  ]);
});

test('a group that is joined again with other stores is refused, naming both sets', () => {
  const harness = bootstrapped();
  harness.join({ 1: 's1 s2 s3' });
  const response = refusedBy(harness, () => harness.join({ 1: 's1 s2 s4', 2: 's1' }));
  expect(response.code).toBe('group-exists');
  expect(response.message).toContain('s1, s2, s3');
  expect(response.message).toContain('s1, s2, s4');
  expect(refusedBy(harness, () => harness.join({ 1: 's1 s2' })).code).toBe('group-exists');
});

test('an unknown store in a join is refused with the known stores and what to do', () => {
  const harness = bootstrapped(4, 3);
  const response = refusedBy(harness, () => harness.join({ 1: 's1 s2 s9' }));
  expect(response.code).toBe('unknown-store');
  expect(response.message).toBe(
    'store s9 is not known, so group 1 cannot run there. Known stores: s1, s2, s3. Check the name, or start the ' +
      'store first: flotilla store --id s9 --listen HOST:PORT --data DIR --join s1:7400',
  );
});

test('a group has 1 to 7 replicas on different stores', () => {
  const harness = bootstrapped(64, 8);
  expect(refusedBy(harness, () => harness.join({ 1: '' })).code).toBe('bad-replicas');
  expect(refusedBy(harness, () => harness.join({ 1: 's1 s2 s1' })).message).toContain(
    'store s1 is named twice',
  );
  expect(refusedBy(harness, () => harness.join({ 1: 's1 s2 s3 s4 s5 s6 s7 s8' })).message).toContain(
    'at most 7',
  );
  harness.ok(joinCommand({ 1: 's1 s2 s3 s4 s5 s6 s7' }));
  expect(harness.config.groups[0]?.replicas).toHaveLength(7);
});

test('a join warns about an even replica count and about more than five replicas', () => {
  const harness = bootstrapped(64, 7);
  expect(harness.ok(joinCommand({ 1: 's1 s2 s3' })).message).not.toContain('warning');
  expect(harness.ok(joinCommand({ 2: 's1' })).message).not.toContain('warning');
  expect(harness.ok(joinCommand({ 3: 's1 s2' })).message).toContain('warning: group 3 has 2 replicas');
  expect(harness.ok(joinCommand({ 4: 's1 s2 s3 s4 s5' })).message).not.toContain('warning');
  const six = harness.ok(joinCommand({ 5: 's1 s2 s3 s4 s5 s6' })).message;
  expect(six.match(/warning/g)).toHaveLength(2);
});

test('a join needs at least one group and distinct, valid group IDs', () => {
  const harness = bootstrapped();
  const twice = { gid: 1, stores: ['s1'] };
  refusedBy(harness, () => harness.run({ kind: 'join', groups: [] }));
  refusedBy(harness, () => harness.run({ kind: 'join', groups: [twice, twice] }));
  refusedBy(harness, () => harness.run({ kind: 'join', groups: [{ gid: GID_MAX + 1, stores: ['s1'] }] }));
  harness.ok({ kind: 'join', groups: [{ gid: GID_MAX, stores: ['s1'] }] });
});

test('a join creates at most 256 groups', () => {
  const harness = bootstrapped();
  const groups = Array.from({ length: 257 }, (_, at) => ({ gid: at + 1, stores: ['s1'] }));
  refusedBy(harness, () => harness.run({ kind: 'join', groups }));
  const response = harness.ok({ kind: 'join', groups: groups.slice(0, controllerLimits.groupsPerChange) });
  expect(response.message.length).toBeLessThanOrEqual(4000);
  expect(harness.config.groups).toHaveLength(256);
  expect(harness.config.cause.length).toBeLessThanOrEqual(300);
});

test('a cluster has at most 4,096 groups', () => {
  const harness = bootstrapped(1);
  for (let first = 1; first <= limits.groupsMax; first += 256) {
    const groups = Array.from({ length: 256 }, (_, at) => ({ gid: first + at, stores: ['s1'] }));
    harness.ok({ kind: 'join', groups });
  }
  expect(harness.config.groups).toHaveLength(limits.groupsMax);
  expect(refusedBy(harness, () => harness.join({ 5000: 's1' })).code).toBe('limit-reached');
  harness.reload();
  expect(harness.config.groups).toHaveLength(limits.groupsMax);
});

test('a later join moves the fewest shards that balance the groups, with its config number as the move ID', () => {
  const harness = bootstrapped(64);
  harness.join({ 1: 's1 s2 s3', 2: 's1 s2 s3' });
  harness.doneAll();
  const before = harness.config;
  const response = harness.ok(joinCommand({ 3: 's4 s5 s6' }));
  expect(response.message).toBe(
    'group 3 founded on s4, s5, s6\n21 shards move to group 3; see flotilla moves',
  );
  const moving = harness.config.shards.filter((shard) => shard.intent !== undefined);
  expect(moving).toHaveLength(21);
  for (const { owner, epoch, intent } of moving) {
    expect([1, 2]).toContain(owner);
    expect(epoch).toBe(1);
    expect(intent).toEqual({ moveId: 4, target: 3, phase: 0, paused: false, next: 0 });
  }
  for (const [shard, record] of harness.config.shards.entries()) {
    if (record.intent === undefined) expect(record).toBe(before.shards[shard]);
  }
  harness.doneAll();
  expect(harness.config.cause).toMatch(/^done move 4 of shards /);
  expect(harness.sizes()).toEqual({ 1: 22, 2: 21, 3: 21 });
});

test('a join during first assignments redirects only the shards that the new group needs', () => {
  const harness = bootstrapped(64);
  harness.join({ 1: 's1 s2 s3' });
  const response = harness.ok(joinCommand({ 3: 's4 s5 s6' }));
  expect(response.message).toBe(
    'group 3 founded on s4, s5, s6\n32 shards are assigned to group 3\n' +
      '32 open moves are cancelled, as far as it is not too late',
  );
  expect(harness.sizes()).toEqual({ 1: 32, 3: 32 });
  harness.settleAll();
  expect(harness.config.shards.filter((shard) => shard.owner === 3)).toHaveLength(32);
  expect(harness.config.shards.every((shard) => shard.epoch === 1)).toBe(true);
});

test('with more groups than shards, some groups stay empty and no moves are reported', () => {
  const harness = bootstrapped(2);
  const response = harness.ok(joinCommand({ 1: 's1', 2: 's2', 3: 's3' }));
  expect(harness.sizes()).toEqual({ 1: 1, 2: 1, 3: 0 });
  expect(response.message).not.toContain('move');
});

test('a store registers, and updates its address with a higher version', () => {
  const harness = bootstrapped(4, 3);
  harness.ok({ kind: 'registerStore', ...storeRecord('s0') });
  expect(harness.config.stores.map((store) => store.storeId)).toEqual(['s0', 's1', 's2', 's3']);
  const moved = { ...storeRecord('s0'), address: 'elsewhere:1', addressVersion: 2, zone: 'b' };
  expect(harness.ok({ kind: 'registerStore', ...moved })).toMatchObject({ changed: true, configNumber: 3 });
  expect(harness.config.stores[0]).toEqual({ ...moved, draining: false });
  expect(harness.ok({ kind: 'registerStore', ...moved })).toMatchObject({ changed: false });
  expect(harness.ok({ kind: 'registerStore', ...storeRecord('s0') })).toMatchObject({ changed: false });
  expect(harness.config.stores[0]).toEqual({ ...moved, draining: false });
  expect(harness.config.number).toBe(3);
});

test('two addresses under one version are refused: two processes may be using one store id', () => {
  const harness = bootstrapped(4, 3);
  const response = refusedBy(harness, () =>
    harness.run({ kind: 'registerStore', ...storeRecord('s1'), address: 'elsewhere:1' }),
  );
  expect(response.code).toBe('stale-store');
  expect(response.message).toContain('s1:7400');
  expect(response.message).toContain('elsewhere:1');
});

test('a new incarnation gets replacement replicas instead of the old ones', () => {
  const harness = bootstrapped(4, 3);
  harness.join({ 1: 's1 s2 s3' });
  harness.ok({ kind: 'registerStore', ...storeRecord('s2', 's2-b') });
  expect(harness.config.stores[1]?.incarnation).toBe('s2-b');
  expect(harness.config.groups[0]?.replicas[1]?.storeIncarnation).toBe('s2-a');
  expect(harness.config.controller.replicas[1]?.storeIncarnation).toBe('s2-a');
  const add = { raftId: 4, storeId: 's2', storeIncarnation: 's2-b' };
  expect(harness.config.groups[0]?.change).toEqual({ id: 3, add, remove: 2, cancelling: false });
  expect(harness.config.controller.change).toEqual({ id: 3, add, remove: 2, cancelling: false });
  harness.join({ 2: 's2' });
  expect(harness.config.groups[1]?.replicas[0]?.storeIncarnation).toBe('s2-b');
});

test('a late registration of a former incarnation is refused, its restart is not', () => {
  const harness = bootstrapped(4, 3);
  const former = { ...storeRecord('s2'), addressVersion: 5 };
  harness.ok({ kind: 'registerStore', ...former });
  harness.ok({ kind: 'registerStore', ...storeRecord('s2', 's2-b') });
  harness.reload();
  for (const version of [1, 5]) {
    const late = { ...former, addressVersion: version };
    expect(refusedBy(harness, () => harness.run({ kind: 'registerStore', ...late })).code).toBe(
      'stale-store',
    );
  }
  harness.ok({ kind: 'registerStore', ...former, addressVersion: 6 });
  expect(harness.config.stores[1]?.incarnation).toBe('s2-a');
  expect(
    refusedBy(harness, () => harness.run({ kind: 'registerStore', ...storeRecord('s2', 's2-b') })).code,
  ).toBe('stale-store');
});

test('a cluster has at most 1,024 stores', () => {
  const harness = bootstrapped(1, limits.storesMax - 1);
  harness.ok({ kind: 'registerStore', ...storeRecord(`s${limits.storesMax}`) });
  expect(harness.config.stores).toHaveLength(limits.storesMax);
  const response = refusedBy(harness, () =>
    harness.run({ kind: 'registerStore', ...storeRecord('one-more') }),
  );
  expect(response.code).toBe('limit-reached');
  harness.ok({ kind: 'registerStore', ...storeRecord('s7', 'new-disk') });
});

test('registration fields are accepted exactly up to their limits', () => {
  const harness = bootstrapped(1, 3);
  const most = {
    storeId: 'x'.repeat(64),
    incarnation: 'i'.repeat(controllerLimits.incarnationBytes),
    address: 'a'.repeat(limits.addressBytes),
    addressVersion: Number.MAX_SAFE_INTEGER,
    zone: 'ü'.repeat(controllerLimits.zoneBytes / 2),
  };
  const bad = [
    { storeId: 'x'.repeat(65) },
    { storeId: '-x' },
    { incarnation: '' },
    { incarnation: `${most.incarnation}i` },
    { address: '' },
    { address: `${most.address}a` },
    { addressVersion: -1 },
    { addressVersion: 2 ** 53 },
    { zone: `${most.zone}z` },
  ];
  for (const part of bad) {
    const response = refusedBy(harness, () => harness.run({ kind: 'registerStore', ...most, ...part }));
    expect(response.code).toBe('bad-request');
  }
  harness.ok({ kind: 'registerStore', ...most });
  harness.reload();
  expect(harness.config.stores.at(-1)).toEqual({ ...most, draining: false });
});
