import { must, utf8Decode } from '@flotilla/base';
import { Db } from '@flotilla/client';
import { DataGroup, ShardState } from '@flotilla/kv';
import { type RecoveryPlan, rebuildStore } from '@flotilla/store';
import { MoveStep, RestoreStep, Status } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { openCut } from '../../../packages/client/src/admin/backup/cut.ts';
import { RestoreSteps } from '../../../packages/client/src/admin/backup/restore-steps.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { expectMembers, sendAdmin } from '../../support/store/membership.ts';
import { afterStep } from '../../support/store/moves.ts';
import { dump, offline, plan, rebuild, recover, reopen, stopAll } from '../../support/store/recovery.ts';
import type { StoreFixture } from '../../support/store/store.ts';

const SHARDS = 4;
const FIRST = ['s1', 's2', 's3'];
const SECOND = ['s4', 's5', 's6'];

/** The controller and group 1 are on s1 to s3. With six stores, group 2 is on the others. Each value is its key. */
function startCluster(count: 3 | 6): { cluster: ClusterFixture; keys: readonly string[] } {
  const cluster = new ClusterFixture({ count, shardCount: SHARDS, pieceBytes: 256 });
  cluster.bootstrap();
  cluster.until(() => cluster.config.stores.length === count);
  cluster.join([1, ...FIRST], ...(count === 6 ? [[2, ...SECOND] as const] : []));
  cluster.settled();
  const keys = Array.from({ length: SHARDS }, (_, shard) => cluster.keys(shard, 20)).flat();
  cluster.fill(keys.map((key) => [key, key]));
  cluster.run(1_000);
  return { cluster, keys };
}

function shardOf(cluster: ClusterFixture, gid: number): number {
  return cluster.config.shards.findIndex(({ owner }) => owner === gid);
}

function move(cluster: ClusterFixture, shard: number, gid: number): void {
  sendAdmin(cluster, 'move', { shard, gid });
  cluster.until(() => cluster.config.shards[shard]?.owner === gid);
  cluster.settled();
}

function actions({ groups }: RecoveryPlan): string[] {
  return groups.map(({ rebuild, stores }) => {
    const action = rebuild?.isEmpty ? 'recreate' : 'rebuild';
    return `${rebuild === undefined ? 'keep' : action} ${stores.join(' ')}`;
  });
}

function present(cluster: ClusterFixture, keys: readonly string[]): string[] {
  return keys.filter((key) => cluster.get(key) === key);
}

function versionOfPut(cluster: ClusterFixture, key: string): number {
  const result = cluster.put(key, key);
  if (result.status !== Status.ok) throw new Error(`put ${key}: status ${result.status}`);
  return result.version;
}

function machineOf(store: StoreFixture, gid: number): DataGroup | undefined {
  const machine = store.isRunning ? store.node.host.replica(gid)?.machine : undefined;
  return machine instanceof DataGroup ? machine : undefined;
}

/** Each shard has one copy, accepts writes and matches its digests, and no store has failed. */
function expectSound(cluster: ClusterFixture): void {
  for (let shard = 0; shard < SHARDS; shard++)
    versionOfPut(cluster, must(cluster.keys(shard, 1, 'new')[0], 'a key'));
  cluster.run(5_000);
  for (const [shard, { owner, intent }] of cluster.config.shards.entries()) {
    const holders = cluster.config.groups.filter(
      ({ gid }) => (cluster.shardOf(gid, shard)?.state ?? 0) !== ShardState.absent,
    );
    expect([holders.map(({ gid }) => gid), intent]).toEqual([[owner], undefined]);
  }
  const running = cluster.stores.filter((store) => store.isRunning).map(({ id }) => id);
  const again = plan(cluster, ...running);
  expect(again.isNeeded).toBe(false);
  expect(again.groups.flatMap(({ damaged }) => damaged)).toEqual([]);
  for (const id of running) cluster.store(id).start();
  expect(cluster.fatal()).toEqual([]);
  expect(cluster.lines('replica-quarantined')).toEqual([]);
}

function restartEmpty(cluster: ClusterFixture, ...storeIds: readonly string[]): void {
  for (const id of storeIds) cluster.store(id).wipe();
  for (const id of storeIds) cluster.store(id).start();
  cluster.until(() =>
    storeIds.every((id) =>
      cluster.config.stores.some(({ incarnation }) => incarnation === cluster.store(id).metadata.incarnation),
    ),
  );
}

describe('the plan', () => {
  test('finds nothing to do while every group has a quorum', () => {
    expect(plan(startCluster(3).cluster, 's1', 's3').isNeeded).toBe(false);
  });

  test('keeps a group with a quorum, and does not depend on the order of the survivors', () => {
    const { cluster } = startCluster(6);
    const recovery = plan(cluster, 's2', 's4', 's6');
    expect(actions(recovery)).toEqual(['rebuild s2', 'rebuild s2', 'keep s4 s5 s6']);
    expect(recovery.groups.map(({ hasQuorum }) => hasQuorum)).toEqual([false, false, true]);
    expect(recovery.excluded.map(({ storeId }) => storeId)).toEqual(['s1', 's3', 's5']);
    for (const { owner, condition, records } of recovery.shards)
      expect([condition, records]).toEqual([owner === 1 ? 'stale' : 'current', 20]);
    expect(plan(cluster, 's6', 's4', 's2')).toEqual(recovery);
  });

  test('names the shards that a restore has closed, as does the export', () => {
    const cluster = new ClusterFixture({ count: 3, shardCount: SHARDS });
    cluster.bootstrap();
    cluster.join([1, ...FIRST]);
    cluster.settled();
    const begin = { step: RestoreStep.begin, ifRevision: 0, revisionFloor: 1, timeFloor: 0 };
    new RestoreSteps(cluster.core, 'b1', cluster.core.routes, undefined).send(2, begin).catch(() => {});
    cluster.until(() => machineOf(cluster.store('s1'), 1)?.restoring(2) === 'b1');
    const conditions = plan(cluster, 's1').shards.map(({ condition }) => condition);
    expect(conditions).toEqual(['stale', 'stale', 'restoring', 'stale']);
    expect(dump(cluster.store('s1')).notes).toContain(
      'shard 2 is part of an unfinished restore and may lack keys',
    );
  });

  test('refuses mixed clusters and a store that is named twice', () => {
    const { cluster } = startCluster(3);
    expect(() => plan(cluster, 's1', 's1')).toThrow('store s1 is named twice');
    cluster.store('s2').metadata.clusterId = 'other';
    expect(() => plan(cluster, 's1', 's2')).toThrow('name only the survivors of one cluster');
  });
});

describe('a recovery', () => {
  test('keeps the records, and the cluster grows again', () => {
    const { cluster, keys } = startCluster(3);
    stopAll(cluster);
    recover(cluster, 's2');
    expect(present(cluster, keys)).toEqual(keys);
    restartEmpty(cluster, 's1', 's3');
    for (const gid of [0, 1]) {
      sendAdmin(cluster, 'setReplicas', { gid, stores: FIRST });
      expectMembers(cluster, 's2 s1 s3', gid);
    }
    sendAdmin(cluster, 'join', { groups: [{ gid: 2, stores: FIRST }] });
    cluster.until(() => shardOf(cluster, 2) >= 0);
    cluster.settled();
    cluster.store('s2').crash();
    expect(present(cluster, keys)).toEqual(keys);
    expectSound(cluster);
  });

  test('keeps the last acknowledged write, whose commit a follower has not seen', () => {
    const { cluster } = startCluster(3);
    cluster.lead(1, 's1');
    cluster.store('s3').crash();
    cluster.put('last', 'last');
    recover(cluster, 's2');
    expect(cluster.get('last')).toBe('last');
  });

  test('uses the longest log when several replicas are left', () => {
    const { cluster, keys } = startCluster(6);
    const five = [...FIRST, 's4', 's5'];
    sendAdmin(cluster, 'setReplicas', { gid: 1, stores: five });
    expectMembers(cluster, five.join(' '));
    cluster.store('s1').crash();
    const [late = ''] = cluster.keys(shardOf(cluster, 1), 1, 'late');
    cluster.put(late, late);
    cluster.run(100);
    expect(actions(recover(cluster, 's1', 's5'))).toEqual(['rebuild s1', 'rebuild s5 s1', 'rebuild s5']);
    expect(present(cluster, [...keys, late])).toEqual([...keys, late]);
    expectMembers(cluster, 's5 s1');
    expectSound(cluster);
  });

  test('recreates a controller and a group without survivors', () => {
    const { cluster, keys } = startCluster(6);
    const kept = keys.filter((_, at) => cluster.config.shards[Math.floor(at / 20)]?.owner === 2);
    const recovery = recover(cluster, 's4', 's5');
    expect(actions(recovery)).toEqual(['recreate s4', 'recreate s5', 'keep s4 s5 s6']);
    expect(recovery.shards.filter(({ condition }) => condition === 'lost')).toHaveLength(2);
    expect(present(cluster, keys)).toEqual(kept);
    restartEmpty(cluster, 's6');
    expectMembers(cluster, 's4 s5 s6', 2);
    move(cluster, shardOf(cluster, 2), 1);
    expect(present(cluster, keys)).toEqual(kept);
    expectSound(cluster);
  });

  test('includes a store that has restarted empty', () => {
    const { cluster, keys } = startCluster(3);
    for (const id of ['s2', 's3']) cluster.store(id).wipe();
    cluster.store('s2').start();
    cluster.run(5_000);
    expect(actions(recover(cluster, 's1', 's2'))).toEqual(['rebuild s1', 'rebuild s1']);
    sendAdmin(cluster, 'setReplicas', { gid: 1, stores: ['s1', 's2'] });
    expectMembers(cluster, 's1 s2');
    expect(present(cluster, keys)).toEqual(keys);
  });

  test('ends an open membership change, and clears its target', () => {
    const { cluster, keys } = startCluster(6);
    sendAdmin(cluster, 'setReplicas', { gid: 1, stores: ['s1', 's2', 's6'] });
    cluster.store('s6').crash();
    cluster.run(1_000);
    expect(cluster.config.extensions?.replicaTargets).toHaveLength(1);
    expect(actions(recover(cluster, 's1', 's3', 's4'))[1]).toBe('rebuild s1 s3');
    expect(cluster.config.extensions?.replicaTargets).toBeUndefined();
    expectMembers(cluster, 's1 s3');
    expect(present(cluster, keys)).toEqual(keys);
    expectSound(cluster);
  });

  test('drops the marks of a backup in progress', () => {
    const { cluster, keys } = startCluster(6);
    const marks = (): number | undefined => machineOf(cluster.store('s1'), 1)?.backups.usage().marks;
    openCut(cluster.core).catch(() => {});
    cluster.until(() => marks() === 2);
    cluster.fill(keys.map((key) => [key, key]));
    cluster.run(100);
    recover(cluster, 's1', 's4');
    expect(marks()).toBe(0);
    expect(present(cluster, keys)).toEqual(keys);
    expectSound(cluster);
  });

  test('completes after a crash at any point', () => {
    for (let crashMs = 0, isDone = false; !isDone; crashMs += 0.15) {
      const { cluster, keys } = startCluster(6);
      const recovery = plan(cluster, 's4');
      const store = cluster.store('s4');
      rebuildStore(offline(store), 's4', recovery, () => {
        isDone = true;
      });
      cluster.run(crashMs);
      reopen(store);
      rebuild(cluster, recovery);
      expect(present(cluster, keys)).toHaveLength(40);
      expectSound(cluster);
    }
  });

  test.each(['before', 'after'])(
    'can be repeated if its source is lost %s the other voters have deleted their replicas',
    (when) => {
      const { cluster, keys } = startCluster(6);
      const source = must(recover(cluster, ...FIRST, 's4').groups[0]?.rebuild, 'a rebuild').storeId;
      cluster.store(source).crash();
      if (when === 'after') cluster.run(5_000);
      const others = FIRST.filter((id) => id !== source);
      const again = plan(cluster, ...others, 's4');
      expect(again.groups.map(({ hasQuorum }) => hasQuorum)).toEqual([false, true, true]);
      rebuild(cluster, again);
      expect(present(cluster, keys)).toEqual(keys);
      expectSound(cluster);
    },
  );

  test('fences the former members, though they have a quorum', () => {
    const { cluster, keys } = startCluster(3);
    recover(cluster, 's1');
    expect(present(cluster, keys)).toEqual(keys);
    const before = cluster.config;
    for (const id of ['s2', 's3']) cluster.store(id).start();
    cluster.run(5_000);
    const isFenced = ({ events }: StoreFixture): boolean => events.includes('fenced {}');
    expect(cluster.stores.map(isFenced)).toEqual([false, true, true]);
    expect(cluster.store('s1').node.config).toBe(before);
    expect([...cluster.store('s1').node.host.connectedPeers()]).toEqual([]);
    versionOfPut(cluster, 'later');
  });

  test('never reissues a version, after lost writes, a lost group and further recoveries', () => {
    const { cluster } = startCluster(6);
    const keys = [1, 2].map((gid) => must(cluster.keys(shardOf(cluster, gid), 1)[0], 'a key'));
    const issued = keys.map(() => 0);
    const issue = (): void => {
      for (const [at, key] of keys.entries()) {
        const version = versionOfPut(cluster, key);
        expect(version).toBeGreaterThan(must(issued[at], 'a version'));
        issued[at] = version;
      }
    };
    cluster.store('s1').crash();
    for (let round = 0; round < 3; round++) issue();
    recover(cluster, 's1');
    issue();
    // Each time, the only survivor has no replica.
    for (const id of ['s2', 's3']) {
      restartEmpty(cluster, id);
      cluster.run(3_000);
      expect(actions(recover(cluster, id))).toEqual(Array(3).fill(`recreate ${id}`));
      issue();
    }
  });
});

describe.each(['beginExport', 'importChunk', 'freeze', 'activate'] as const)(
  'a move that is open after %s',
  (step) => {
    function interrupted(): { cluster: ClusterFixture; keys: readonly string[]; shard: number } {
      const { cluster } = startCluster(6);
      const shard = shardOf(cluster, 1);
      let isStopped = false;
      afterStep(cluster, MoveStep[step], () => {
        // The followers of both groups then have the step in their logs.
        cluster.time.set(0.3, () => {
          isStopped = true;
        });
      });
      cluster.startAdmin('move', { requestId: 'move', plan: false, shard, gid: 2 });
      cluster.until(() => isStopped);
      return { cluster, keys: cluster.keys(shard, 20), shard };
    }

    test.each([
      ['the source', ['s1']],
      ['both sides', ['s1', 's4']],
      ['the source and a quorum of the target', ['s1', 's4', 's5']],
      ['the target and a quorum of the source', ['s1', 's2', 's4']],
    ])('loses no record with replicas left of %s', (_, survivors) => {
      const { cluster, keys, shard } = interrupted();
      const recovery = recover(cluster, ...survivors);
      const owner = step === 'activate' && survivors.includes('s4') ? 2 : 1;
      expect(recovery).toMatchObject({ endedMoves: 1 });
      expect(recovery.shards[shard]).toMatchObject({ owner, records: 20 });
      expect(present(cluster, keys)).toEqual(keys);
      expectSound(cluster);
      move(cluster, shard, 3 - owner);
      expect(present(cluster, keys)).toEqual(keys);
    });

    test('keeps what was copied if only the target survives', () => {
      const { cluster, keys, shard } = interrupted();
      const { owner, condition, records } = must(recover(cluster, 's4').shards[shard], 'the shard');
      const expected = { beginExport: 'lost', importChunk: 'partial', freeze: 'stale', activate: 'stale' }[
        step
      ];
      expect(condition).toBe(expected);
      expect(present(cluster, keys)).toHaveLength(expected === 'stale' ? 20 : records);
      expectSound(cluster);
      move(cluster, shard, 3 - owner);
      expect(present(cluster, keys)).toHaveLength(records);
    });
  },
);

describe('a prepared transaction', () => {
  /** Stops the cluster when s1 and s4 hold an intent and, if `isDecided`, the decision. The home's key is first. */
  function prepared(isDecided: boolean): {
    cluster: ClusterFixture;
    keys: string[];
    home: string;
    participant: string;
  } {
    const { cluster } = startCluster(6);
    const homeGid = must(cluster.config.shards[0], 'shard 0').owner;
    const keys = [0, shardOf(cluster, 3 - homeGid)].map((shard) => must(cluster.keys(shard, 1)[0], 'a key'));
    const [home, participant] = homeGid === 1 ? (['s1', 's4'] as const) : (['s4', 's1'] as const);
    cluster.lead(homeGid, home);
    cluster.lead(3 - homeGid, participant);
    const writes = keys.map((key) => ({ type: 'put', key, value: 'new' }) as const);
    new Db(cluster.core).atomic({ writes }).catch(() => {});
    const open = (id: string, gid: number) =>
      must(machineOf(cluster.store(id), gid), 'a replica').transactions.open();
    cluster.until(() => open(participant, 3 - homeGid).intents.length > 0);
    if (isDecided) cluster.until(() => open(home, homeGid).decisions.length > 0);
    stopAll(cluster);
    return { cluster, keys, home, participant };
  }

  test('commits if its decision survives', () => {
    const { cluster, keys } = prepared(true);
    expect(recover(cluster, 's1', 's4').groups.reduce((sum, { intents }) => sum + intents, 0)).toBe(1);
    expect(keys.map((key) => cluster.get(key))).toEqual(['new', 'new']);
    expectSound(cluster);
  });

  test('aborts if no survivor has a decision', () => {
    const { cluster, keys } = prepared(false);
    recover(cluster, 's1', 's4');
    expect(keys.map((key) => cluster.get(key))).toEqual(keys);
    expectSound(cluster);
  });

  test('aborts if the group with its decision is lost, and is not exported', () => {
    const { cluster, keys, participant } = prepared(true);
    const [, key = ''] = keys;
    const { records, notes } = dump(cluster.store(participant));
    expect(records[key]).toBe(key);
    expect(notes).toContainEqual(expect.stringContaining('omitted 1 prepared transaction part'));
    recover(cluster, participant);
    expect(keys.map((each) => cluster.get(each))).toEqual([undefined, key]);
    versionOfPut(cluster, key);
  });
});

describe('the export of a stopped store', () => {
  test('has the writes that are only in its log', () => {
    const { cluster, keys } = startCluster(3);
    stopAll(cluster);
    const records = Object.fromEntries(keys.map((key) => [key, key]));
    expect(dump(cluster.store('s1'))).toMatchObject({ records, damage: [] });
  });

  test('has all records but a corrupt one, whose replica a recovery does not use', () => {
    const { cluster, keys } = startCluster(3);
    cluster.run(120_000);
    stopAll(cluster);
    const store = cluster.store('s1');
    const victim = must(keys[10], 'a key');
    const stored: Uint8Array[] = [];
    store.state.scan(new Uint8Array(0), undefined, (key) => {
      if (utf8Decode(key.subarray(-victim.length).map((byte) => byte & 0x7f)) === victim)
        stored.push(key.slice());
      return true;
    });
    store.state.corrupt(must(stored[0], 'the stored record'));
    const { records, damage } = dump(store);
    expect(Object.keys(records).sort()).toEqual(keys.filter((key) => key !== victim).sort());
    expect(damage).toEqual([expect.stringContaining('shard 0: read 19 of 20 records')]);
    expect(actions(plan(cluster, 's1'))).toEqual(['rebuild s1', 'recreate s1']);
    expect(recover(cluster, 's1', 's2').groups[1]).toMatchObject({
      stores: ['s2'],
      damaged: [{ storeId: 's1' }],
    });
    expect(present(cluster, keys)).toEqual(keys);
  });
});
