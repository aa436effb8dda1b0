import { type GroupName, groupNameText } from '@flotilla/base';
import { EMPTY_CONFIG } from '@flotilla/controller';
import type { Host } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';
import {
  type ClusterConfig,
  type GroupRecord,
  MovePhase,
  newGroupRecord,
  type ShardRecord,
} from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { ReplicaReconciler } from './replica-reconciler.ts';

function record(gid: number, incarnation: number, storeIncarnation = 'i1'): GroupRecord {
  return newGroupRecord(gid, incarnation, [{ raftId: 1, storeId: 's1', storeIncarnation }]);
}

function configOf(number: number, groups: readonly GroupRecord[], controller = record(0, 0)): ClusterConfig {
  return { ...EMPTY_CONFIG, number, groups, controller };
}

interface Here extends GroupName {
  readonly raftId?: number;
}

/** A host whose operations complete when the test calls `finish`. */
class FakeHost {
  here: Here[] = [];
  broken: Here[] = [];
  readonly done: string[] = [];
  readonly open: (() => void)[] = [];
  /** The highest Raft ID that must not be recreated, by group. */
  readonly gone = new Map<string, number>();

  replicas() {
    return this.here.map((group) => ({ group, raftId: group.raftId ?? 1, broken: undefined }));
  }

  unopened() {
    return this.broken.map((group) => ({ group, raftId: group.raftId ?? 1 }));
  }

  replica(gid: number) {
    const machine: unknown = Object.assign(Object.create(DataGroup.prototype), { shards: () => [] });
    return this.here.some((group) => group.gid === gid) ? { machine } : undefined;
  }

  learnMembers() {}

  releaseReplacedState() {}

  create(group: GroupName, raftId: number, _founders: unknown, done: (refused: string | undefined) => void) {
    this.open.push(() => {
      const id = raftId === 1 ? '' : ` as ${raftId}`;
      this.done.push(`made ${groupNameText(group)}${id}`);
      this.here.push({ ...group, raftId });
      done(undefined);
    });
  }

  destroy(group: GroupName, done: (refused: string | undefined) => void, lastRaftId: number) {
    const others = (each: GroupName): boolean => groupNameText(each) !== groupNameText(group);
    this.here = this.here.filter(others);
    this.broken = this.broken.filter(others);
    this.open.push(() => {
      this.done.push(`removed ${groupNameText(group)}`);
      this.gone.set(groupNameText(group), lastRaftId);
      done(undefined);
    });
  }

  finish(): readonly string[] {
    for (let next = this.open.shift(); next !== undefined; next = this.open.shift()) next();
    return this.done.splice(0);
  }
}

function reconcilerOf(clusterId = 'c', history: readonly ClusterConfig[] = []) {
  const host = new FakeHost();
  const world = { config: EMPTY_CONFIG };
  const reconciler = new ReplicaReconciler({
    storeId: 's1',
    incarnation: 'i1',
    host: host as unknown as Host,
    log: { log() {} },
    clusterId: () => clusterId,
    config: () => world.config,
    now: () => 0,
    history: (_, done) => done(history),
  });
  const see = (config: ClusterConfig): void => {
    world.config = config;
    reconciler.reconcile();
  };
  return { host, see, reconciler };
}

describe('the reconciler', () => {
  test('creates each replica assigned to this store incarnation once', () => {
    const { host, see } = reconcilerOf();
    see(configOf(3, [record(1, 2), record(2, 3, 'i0')]));
    see(configOf(4, [record(1, 2), record(2, 3, 'i0')]));
    expect(host.finish()).toEqual(['made 0.0', 'made 1.2']);
    see(configOf(5, [record(1, 2)]));
    expect(host.finish()).toEqual([]);
  });

  test('removes healthy and corrupt replicas of a group that a later config omits', () => {
    const { host, see } = reconcilerOf();
    host.here = [
      { gid: 0, incarnation: 0 },
      { gid: 1, incarnation: 2 },
    ];
    host.broken = [{ gid: 2, incarnation: 3 }];
    see(configOf(6, [record(1, 2), record(2, 3)]));
    see(configOf(7, []));
    expect(host.finish()).toEqual(['removed 1.2', 'removed 2.3']);
    expect(host.here).toEqual([{ gid: 0, incarnation: 0 }]);
  });

  test('removes nothing with an older config, no config or no cluster ID', () => {
    const here = { gid: 1, incarnation: 7 };
    for (const number of [1, 6, 7]) {
      const { host, see } = reconcilerOf();
      host.here = [here];
      see(configOf(number, []));
      expect(host.here).toContain(here);
    }
    const { host, see } = reconcilerOf();
    host.here = [here];
    see(EMPTY_CONFIG);
    expect(host.finish()).toEqual([]);
    const empty = reconcilerOf('');
    empty.host.here = [here];
    empty.see(configOf(9, []));
    expect(empty.host.finish()).toEqual([]);
  });
});

describe('an unopened replica of a removed group', () => {
  const intent = { moveId: 4, target: 1, phase: MovePhase.moving, paused: false, next: 0 };
  const shard = (owner: number, epoch: number): ShardRecord => ({
    owner,
    epoch,
    pinned: false,
    intent: undefined,
  });

  test.each([
    ['is removed once its shard has a later epoch', shard(1, 2), 3, ['removed 1.2']],
    ['is kept while its shard has the same epoch', shard(1, 2), 2, []],
    ['is kept if no config has named its shards', undefined, 3, []],
  ])('%s', (_, listed, epoch, expected) => {
    const { host, see } = reconcilerOf();
    host.here = [{ gid: 0, incarnation: 0 }];
    host.broken = [{ gid: 1, incarnation: 2 }];
    if (listed !== undefined) see({ ...configOf(5, [record(1, 2)]), shards: [listed] });
    see({ ...configOf(9, []), shards: [shard(2, epoch)] });
    expect(host.finish()).toEqual(expected);
  });

  const moving = { ...configOf(5, [record(1, 2)]), shards: [{ ...shard(2, 2), intent }] };

  test.each([
    ['is removed after a move to it was cancelled', [moving], ['removed 1.2'], 0],
    ['is kept if the controller has lost a move to it', [{ ...moving, atMs: 1 }], [], 1],
    ['waits until the controller says what became of a move to it', [], [], 0],
  ])('%s', (_, history, expected, warnings) => {
    const { host, see, reconciler } = reconcilerOf('c', history);
    host.here = [{ gid: 0, incarnation: 0 }];
    host.broken = [{ gid: 1, incarnation: 2 }];
    see(moving);
    see({ ...configOf(9, []), shards: [shard(2, 2)] });
    reconciler.tick();
    expect([host.finish(), reconciler.conditions().length]).toEqual([expected, warnings]);
    for (const { next } of reconciler.conditions()) expect(next).toMatch(/rebuild.*empty data directory/);
  });
});

describe('of two incarnations of a group', () => {
  test('the old one is removed before the new one is created', () => {
    const { host, see } = reconcilerOf();
    host.here = [
      { gid: 0, incarnation: 0 },
      { gid: 1, incarnation: 2 },
    ];
    see(configOf(9, [record(1, 8)]));
    expect(host.finish()).toEqual(['removed 1.2', 'made 1.8']);
  });

  test('one that is dropped during its creation is removed afterwards', () => {
    const { host, see } = reconcilerOf();
    host.here = [{ gid: 0, incarnation: 0 }];
    see(configOf(8, [record(1, 8)]));
    see(configOf(9, []));
    see(configOf(10, [record(1, 10)]));
    expect(host.finish()).toEqual(['made 1.8', 'removed 1.8', 'made 1.10']);
  });
});

/** Group 1, created on s1 and s2, with the given overrides. */
function changed(change: Partial<GroupRecord>): GroupRecord {
  const places = ['s1', 's2'].map((storeId, at) => ({ raftId: at + 1, storeId, storeIncarnation: 'i1' }));
  return { ...newGroupRecord(1, 2, places), ...change };
}

const newHere = { raftId: 5, storeId: 's1', storeIncarnation: 'i1' };
const elsewhere = [{ raftId: 4, storeId: 's3', storeIncarnation: 'i1' }];

describe('a replica that was replaced', () => {
  const controller = { gid: 0, incarnation: 0 };
  const here = { gid: 1, incarnation: 2, raftId: 1 };

  function actionsFor(group: GroupRecord, kept: Here = here, isHealthy = true): readonly string[] {
    const { host, see } = reconcilerOf();
    host.here = isHealthy ? [controller, kept] : [controller];
    host.broken = isHealthy ? [] : [kept];
    see(configOf(20, [group]));
    return host.finish();
  }

  test('is removed, healthy or not, by a config that has allocated its ID and omits it', () => {
    const group = changed({ replicas: elsewhere, nextRaftId: 5 });
    expect(actionsFor(group)).toEqual(['removed 1.2']);
    expect(actionsFor(group, here, false)).toEqual(['removed 1.2']);
    expect(actionsFor(group, { ...here, raftId: 0 }, false)).toEqual(['removed 1.2']);
  });

  test('is kept while it is a member, incoming, or newer than the config', () => {
    const change = { id: 9, add: newHere, remove: 4, cancelling: false };
    expect(actionsFor(changed({}))).toEqual([]);
    expect(
      actionsFor(changed({ replicas: elsewhere, nextRaftId: 6, change }), { ...here, raftId: 5 }),
    ).toEqual([]);
    expect(actionsFor(changed({ replicas: elsewhere, nextRaftId: 5 }), { ...here, raftId: 5 })).toEqual([]);
  });

  test('is removed from the controller group too', () => {
    const { host, see } = reconcilerOf();
    host.here = [controller];
    see(configOf(9, [], { ...record(0, 0), replicas: elsewhere, nextRaftId: 5 }));
    expect(host.finish()).toEqual(['removed 0.0']);
  });

  test('is recreated only under a new ID', () => {
    const { host, see } = reconcilerOf();
    host.here = [controller, here];
    see(configOf(20, [changed({ replicas: [...elsewhere, newHere], nextRaftId: 9 })]));
    expect(host.finish()).toEqual(['removed 1.2', 'made 1.2 as 5']);
    expect(host.gone.get('1.2')).toBe(1);
  });

  test('is not created while the change is being cancelled', () => {
    const { host, see } = reconcilerOf();
    host.here = [controller];
    const change = { id: 9, add: newHere, remove: 4, cancelling: true };
    see(configOf(20, [changed({ replicas: elsewhere, nextRaftId: 6, change })]));
    expect(host.finish()).toEqual([]);
  });
});

describe('a replica that is being replaced in place', () => {
  const change = { id: 9, add: newHere, remove: 1, cancelling: false };
  const group = changed({ nextRaftId: 6, change });

  test.each([
    ['is removed if it is corrupt', 1, false, group, ['removed 1.2', 'made 1.2 as 5']],
    ['is kept if it is healthy, because its vote may be needed', 1, true, group, []],
    ['is kept if its ID is unreadable, because it may be the new one', 0, false, group, []],
    [
      'is kept if the change is cancelled',
      1,
      false,
      changed({ nextRaftId: 6, change: { ...change, cancelling: true } }),
      [],
    ],
  ])('%s', (_, raftId, isHealthy, seen, expected) => {
    const { host, see } = reconcilerOf();
    const here = { gid: 1, incarnation: 2, raftId };
    host.here = [{ gid: 0, incarnation: 0 }, ...(isHealthy ? [here] : [])];
    host.broken = isHealthy ? [] : [here];
    see(configOf(20, [seen]));
    expect(host.finish()).toEqual(expected);
  });

  test('is removed on cancellation if its ID is unreadable, and all allocated IDs are retired', () => {
    const { host, see } = reconcilerOf();
    host.here = [{ gid: 0, incarnation: 0 }];
    host.broken = [{ gid: 1, incarnation: 2, raftId: 0 }];
    see(configOf(20, [changed({ nextRaftId: 6, change: { ...change, cancelling: true } })]));
    expect(host.finish()).toEqual(['removed 1.2']);
    expect(host.gone.get('1.2')).toBe(5);
  });
});
