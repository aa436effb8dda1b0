import { must, utf8Decode } from '@flotilla/base';
import { Db } from '@flotilla/client';
import { DataGroup, ShardState } from '@flotilla/kv';
import { type RecoveryPlan, rebuildStore } from '@flotilla/store';
import { clusterFormat, entryFormats, MoveStep, RestoreStep, Status } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { openCut } from '../../packages/client/src/backup/cut.ts';
import { RestoreSteps } from '../../packages/client/src/backup/restore-steps.ts';
import type { BenchStore } from './bench.ts';
import { expectMembers, sendAdmin } from './membership.ts';
import { MoveBench } from './moves-bench.ts';
import { dump, offline, plan, rebuild, recover, reopen, stopAll } from './recovery-bench.ts';

const SHARDS = 4;
const FIRST = ['s1', 's2', 's3'];
const SECOND = ['s4', 's5', 's6'];

/** The controller and group 1 are on s1 to s3. With six stores, group 2 is on the others. Each value is its key. */
function cluster(count: 3 | 6, formatMax?: number): { bench: MoveBench; keys: readonly string[] } {
  const bench = new MoveBench({ count, shardCount: SHARDS, pieceBytes: 256 });
  for (const store of bench.stores) store.formatMax = formatMax ?? store.formatMax;
  bench.bootstrap();
  bench.until(() => bench.config.stores.length === count);
  bench.join([1, ...FIRST], ...(count === 6 ? [[2, ...SECOND] as const] : []));
  bench.settled();
  const keys = Array.from({ length: SHARDS }, (_, shard) => bench.keys(shard, 20)).flat();
  bench.fill(keys.map((key) => [key, key]));
  bench.run(1_000);
  return { bench, keys };
}

function shardOf(bench: MoveBench, gid: number): number {
  return bench.config.shards.findIndex(({ owner }) => owner === gid);
}

function move(bench: MoveBench, shard: number, gid: number): void {
  sendAdmin(bench, 'move', { shard, gid });
  bench.until(() => bench.config.shards[shard]?.owner === gid);
  bench.settled();
}

function actions({ groups }: RecoveryPlan): string[] {
  return groups.map(({ rebuild, stores }) => {
    const action = rebuild?.isEmpty ? 'recreate' : 'rebuild';
    return `${rebuild === undefined ? 'keep' : action} ${stores.join(' ')}`;
  });
}

function present(bench: MoveBench, keys: readonly string[]): string[] {
  return keys.filter((key) => bench.get(key) === key);
}

function versionOfPut(bench: MoveBench, key: string): number {
  const result = bench.put(key, key);
  if (result.status !== Status.ok) throw new Error(`put ${key}: status ${result.status}`);
  return result.version;
}

function machineOf(store: BenchStore, gid: number): DataGroup | undefined {
  const machine = store.isRunning ? store.node.host.replica(gid)?.machine : undefined;
  return machine instanceof DataGroup ? machine : undefined;
}

/** Each shard has one copy, accepts writes and matches its digests, and no store has failed. */
function expectSound(bench: MoveBench): void {
  for (let shard = 0; shard < SHARDS; shard++)
    versionOfPut(bench, must(bench.keys(shard, 1, 'new')[0], 'a key'));
  bench.run(5_000);
  for (const [shard, { owner, intent }] of bench.config.shards.entries()) {
    const holders = bench.config.groups.filter(
      ({ gid }) => (bench.shardOf(gid, shard)?.state ?? 0) !== ShardState.absent,
    );
    expect([holders.map(({ gid }) => gid), intent]).toEqual([[owner], undefined]);
  }
  const running = bench.stores.filter((store) => store.isRunning).map(({ id }) => id);
  const again = plan(bench, ...running);
  expect(again.isNeeded).toBe(false);
  expect(again.groups.flatMap(({ damaged }) => damaged)).toEqual([]);
  for (const id of running) bench.store(id).start();
  expect(bench.fatal()).toEqual([]);
  expect(bench.lines('replica-quarantined')).toEqual([]);
}

function restartEmpty(bench: MoveBench, ...storeIds: readonly string[]): void {
  for (const id of storeIds) bench.store(id).wipe();
  for (const id of storeIds) bench.store(id).start();
  bench.until(() =>
    storeIds.every((id) =>
      bench.config.stores.some(({ incarnation }) => incarnation === bench.store(id).incarnation),
    ),
  );
}

describe('the plan', () => {
  test('finds nothing to do while every group has a quorum', () => {
    expect(plan(cluster(3).bench, 's1', 's3').isNeeded).toBe(false);
  });

  test('keeps a group with a quorum, and does not depend on the order of the survivors', () => {
    const { bench } = cluster(6);
    const recovery = plan(bench, 's2', 's4', 's6');
    expect(actions(recovery)).toEqual(['rebuild s2', 'rebuild s2', 'keep s4 s5 s6']);
    expect(recovery.groups.map(({ hasQuorum }) => hasQuorum)).toEqual([false, false, true]);
    expect(recovery.excluded.map(({ storeId }) => storeId)).toEqual(['s1', 's3', 's5']);
    for (const { owner, condition, records } of recovery.shards)
      expect([condition, records]).toEqual([owner === 1 ? 'stale' : 'current', 20]);
    expect(plan(bench, 's6', 's4', 's2')).toEqual(recovery);
  });

  test('names the shards that a restore has closed, as does the export', () => {
    const bench = new MoveBench({ count: 3, shardCount: SHARDS });
    bench.bootstrap();
    bench.join([1, ...FIRST]);
    bench.settled();
    const begin = { step: RestoreStep.begin, ifRevision: 0, revisionFloor: 1, timeFloor: 0 };
    new RestoreSteps(bench.core, 'b1', 0, undefined).send(2, begin).catch(() => {});
    bench.until(() => machineOf(bench.store('s1'), 1)?.restoring(2) === 'b1');
    const conditions = plan(bench, 's1').shards.map(({ condition }) => condition);
    expect(conditions).toEqual(['stale', 'stale', 'restoring', 'stale']);
    expect(dump(bench.store('s1')).notes).toContain(
      'shard 2 is part of an unfinished restore and may lack keys',
    );
  });

  test('refuses mixed clusters and a store that is named twice', () => {
    const { bench } = cluster(3);
    expect(() => plan(bench, 's1', 's1')).toThrow('store s1 is named twice');
    bench.store('s2').clusterId = 'other';
    expect(() => plan(bench, 's1', 's2')).toThrow('name only the survivors of one cluster');
  });
});

describe('a recovery', () => {
  test.each([1, 2, 3])(
    'of a cluster of format %i keeps the records, and the cluster grows again',
    (format) => {
      const { bench, keys } = cluster(3, format);
      stopAll(bench);
      for (const store of bench.stores) store.formatMax = entryFormats.max;
      recover(bench, 's2');
      expect(present(bench, keys)).toEqual(keys);
      expect(clusterFormat(bench.config)).toBe(format);
      restartEmpty(bench, 's1', 's3');
      if (format === 1) sendAdmin(bench, 'finalizeUpgrade', {});
      for (const gid of [0, 1]) {
        sendAdmin(bench, 'setReplicas', { gid, stores: FIRST });
        expectMembers(bench, 's2 s1 s3', gid);
      }
      sendAdmin(bench, 'join', { groups: [{ gid: 2, stores: FIRST }] });
      bench.until(() => shardOf(bench, 2) >= 0);
      bench.settled();
      bench.store('s2').crash();
      expect(present(bench, keys)).toEqual(keys);
      expectSound(bench);
    },
  );

  test('keeps the last acknowledged write, whose commit a follower has not seen', () => {
    const { bench } = cluster(3);
    bench.lead(1, 's1');
    bench.store('s3').crash();
    bench.put('last', 'last');
    recover(bench, 's2');
    expect(bench.get('last')).toBe('last');
  });

  test('uses the longest log when several replicas are left', () => {
    const { bench, keys } = cluster(6);
    const five = [...FIRST, 's4', 's5'];
    sendAdmin(bench, 'setReplicas', { gid: 1, stores: five });
    expectMembers(bench, five.join(' '));
    bench.store('s1').crash();
    const [late = ''] = bench.keys(shardOf(bench, 1), 1, 'late');
    bench.put(late, late);
    bench.run(100);
    expect(actions(recover(bench, 's1', 's5'))).toEqual(['rebuild s1', 'rebuild s5 s1', 'rebuild s5']);
    expect(present(bench, [...keys, late])).toEqual([...keys, late]);
    expectMembers(bench, 's5 s1');
    expectSound(bench);
  });

  test('recreates a controller and a group without survivors', () => {
    const { bench, keys } = cluster(6);
    const kept = keys.filter((_, at) => bench.config.shards[Math.floor(at / 20)]?.owner === 2);
    const recovery = recover(bench, 's4', 's5');
    expect(actions(recovery)).toEqual(['recreate s4', 'recreate s5', 'keep s4 s5 s6']);
    expect(recovery.shards.filter(({ condition }) => condition === 'lost')).toHaveLength(2);
    expect(present(bench, keys)).toEqual(kept);
    restartEmpty(bench, 's6');
    expectMembers(bench, 's4 s5 s6', 2);
    move(bench, shardOf(bench, 2), 1);
    expect(present(bench, keys)).toEqual(kept);
    expectSound(bench);
  });

  test('includes a store that has restarted empty', () => {
    const { bench, keys } = cluster(3);
    for (const id of ['s2', 's3']) bench.store(id).wipe();
    bench.store('s2').start();
    bench.run(5_000);
    expect(actions(recover(bench, 's1', 's2'))).toEqual(['rebuild s1', 'rebuild s1']);
    sendAdmin(bench, 'setReplicas', { gid: 1, stores: ['s1', 's2'] });
    expectMembers(bench, 's1 s2');
    expect(present(bench, keys)).toEqual(keys);
  });

  test('ends an open membership change, and clears its target', () => {
    const { bench, keys } = cluster(6);
    sendAdmin(bench, 'setReplicas', { gid: 1, stores: ['s1', 's2', 's6'] });
    bench.store('s6').crash();
    bench.run(1_000);
    expect(bench.config.extensions?.replicaTargets).toHaveLength(1);
    expect(actions(recover(bench, 's1', 's3', 's4'))[1]).toBe('rebuild s1 s3');
    expect(bench.config.extensions?.replicaTargets).toBeUndefined();
    expectMembers(bench, 's1 s3');
    expect(present(bench, keys)).toEqual(keys);
    expectSound(bench);
  });

  test('drops the marks of a backup in progress', () => {
    const { bench, keys } = cluster(6);
    const marks = (): number | undefined => machineOf(bench.store('s1'), 1)?.backups.usage().marks;
    openCut(bench.core).catch(() => {});
    bench.until(() => marks() === 2);
    bench.fill(keys.map((key) => [key, key]));
    bench.run(100);
    recover(bench, 's1', 's4');
    expect(marks()).toBe(0);
    expect(present(bench, keys)).toEqual(keys);
    expectSound(bench);
  });

  test('completes after a crash at any point', () => {
    for (let crashMs = 0, isDone = false; !isDone; crashMs += 0.15) {
      const { bench, keys } = cluster(6);
      const recovery = plan(bench, 's4');
      const store = bench.store('s4');
      rebuildStore(offline(store), 's4', recovery, () => {
        isDone = true;
      });
      bench.run(crashMs);
      reopen(store);
      rebuild(bench, recovery);
      expect(present(bench, keys)).toHaveLength(40);
      expectSound(bench);
    }
  });

  test.each(['before', 'after'])(
    'can be repeated if its source is lost %s the other voters have deleted their replicas',
    (when) => {
      const { bench, keys } = cluster(6);
      const source = must(recover(bench, ...FIRST, 's4').groups[0]?.rebuild, 'a rebuild').storeId;
      bench.store(source).crash();
      if (when === 'after') bench.run(5_000);
      const others = FIRST.filter((id) => id !== source);
      const again = plan(bench, ...others, 's4');
      expect(again.groups.map(({ hasQuorum }) => hasQuorum)).toEqual([false, true, true]);
      rebuild(bench, again);
      expect(present(bench, keys)).toEqual(keys);
      expectSound(bench);
    },
  );

  test('fences the former members, though they have a quorum', () => {
    const { bench, keys } = cluster(3);
    recover(bench, 's1');
    expect(present(bench, keys)).toEqual(keys);
    const before = bench.config;
    for (const id of ['s2', 's3']) bench.store(id).start();
    bench.run(5_000);
    const isFenced = ({ events }: BenchStore): boolean => events.includes('fenced {}');
    expect(bench.stores.map(isFenced)).toEqual([false, true, true]);
    expect(bench.store('s1').node.config).toBe(before);
    expect([...bench.store('s1').node.host.connectedPeers()]).toEqual([]);
    versionOfPut(bench, 'later');
  });

  test('never reissues a version, after lost writes, a lost group and further recoveries', () => {
    const { bench } = cluster(6);
    const keys = [1, 2].map((gid) => must(bench.keys(shardOf(bench, gid), 1)[0], 'a key'));
    const issued = keys.map(() => 0);
    const issue = (): void => {
      for (const [at, key] of keys.entries()) {
        const version = versionOfPut(bench, key);
        expect(version).toBeGreaterThan(must(issued[at], 'a version'));
        issued[at] = version;
      }
    };
    bench.store('s1').crash();
    for (let round = 0; round < 3; round++) issue();
    recover(bench, 's1');
    issue();
    // Each time, the only survivor has no replica.
    for (const id of ['s2', 's3']) {
      restartEmpty(bench, id);
      bench.run(3_000);
      expect(actions(recover(bench, id))).toEqual(Array(3).fill(`recreate ${id}`));
      issue();
    }
  });
});

describe.each(['beginExport', 'importChunk', 'freeze', 'activate'] as const)(
  'a move that is open after %s',
  (step) => {
    function interrupted(): { bench: MoveBench; keys: readonly string[]; shard: number } {
      const { bench } = cluster(6);
      const shard = shardOf(bench, 1);
      let isStopped = false;
      bench.after(MoveStep[step], () => {
        // The followers of both groups then have the step in their logs.
        bench.time.set(0.3, () => {
          isStopped = true;
        });
      });
      bench.start('move', { requestId: 'move', plan: false, shard, gid: 2 });
      bench.until(() => isStopped);
      return { bench, keys: bench.keys(shard, 20), shard };
    }

    test.each([
      ['the source', ['s1']],
      ['both sides', ['s1', 's4']],
      ['the source and a quorum of the target', ['s1', 's4', 's5']],
      ['the target and a quorum of the source', ['s1', 's2', 's4']],
    ])('loses no record with replicas left of %s', (_, survivors) => {
      const { bench, keys, shard } = interrupted();
      const recovery = recover(bench, ...survivors);
      const owner = step === 'activate' && survivors.includes('s4') ? 2 : 1;
      expect(recovery).toMatchObject({ endedMoves: 1 });
      expect(recovery.shards[shard]).toMatchObject({ owner, records: 20 });
      expect(present(bench, keys)).toEqual(keys);
      expectSound(bench);
      move(bench, shard, 3 - owner);
      expect(present(bench, keys)).toEqual(keys);
    });

    test('keeps what was copied if only the target survives', () => {
      const { bench, keys, shard } = interrupted();
      const { owner, condition, records } = must(recover(bench, 's4').shards[shard], 'the shard');
      const expected = { beginExport: 'lost', importChunk: 'partial', freeze: 'stale', activate: 'stale' }[
        step
      ];
      expect(condition).toBe(expected);
      expect(present(bench, keys)).toHaveLength(expected === 'stale' ? 20 : records);
      expectSound(bench);
      move(bench, shard, 3 - owner);
      expect(present(bench, keys)).toHaveLength(records);
    });
  },
);

describe('a prepared transaction', () => {
  /** Stops the cluster when s1 and s4 hold an intent and, if `isDecided`, the decision. The home's key is first. */
  function prepared(isDecided: boolean): {
    bench: MoveBench;
    keys: string[];
    home: string;
    participant: string;
  } {
    const { bench } = cluster(6);
    const homeGid = must(bench.config.shards[0], 'shard 0').owner;
    const keys = [0, shardOf(bench, 3 - homeGid)].map((shard) => must(bench.keys(shard, 1)[0], 'a key'));
    const [home, participant] = homeGid === 1 ? (['s1', 's4'] as const) : (['s4', 's1'] as const);
    bench.lead(homeGid, home);
    bench.lead(3 - homeGid, participant);
    const writes = keys.map((key) => ({ type: 'put', key, value: 'new' }) as const);
    new Db(bench.core).atomic({ writes }).catch(() => {});
    const open = (id: string, gid: number) =>
      must(machineOf(bench.store(id), gid), 'a replica').transactions.open();
    bench.until(() => open(participant, 3 - homeGid).intents.length > 0);
    if (isDecided) bench.until(() => open(home, homeGid).decisions.length > 0);
    stopAll(bench);
    return { bench, keys, home, participant };
  }

  test('commits if its decision survives', () => {
    const { bench, keys } = prepared(true);
    expect(recover(bench, 's1', 's4').groups.reduce((sum, { intents }) => sum + intents, 0)).toBe(1);
    expect(keys.map((key) => bench.get(key))).toEqual(['new', 'new']);
    expectSound(bench);
  });

  test('aborts if no survivor has a decision', () => {
    const { bench, keys } = prepared(false);
    recover(bench, 's1', 's4');
    expect(keys.map((key) => bench.get(key))).toEqual(keys);
    expectSound(bench);
  });

  test('aborts if the group with its decision is lost, and is not exported', () => {
    const { bench, keys, participant } = prepared(true);
    const [, key = ''] = keys;
    const { records, notes } = dump(bench.store(participant));
    expect(records[key]).toBe(key);
    expect(notes).toContainEqual(expect.stringContaining('omitted 1 prepared transaction part'));
    recover(bench, participant);
    expect(keys.map((each) => bench.get(each))).toEqual([undefined, key]);
    versionOfPut(bench, key);
  });
});

describe('the export of a stopped store', () => {
  test('has the writes that are only in its log', () => {
    const { bench, keys } = cluster(3);
    stopAll(bench);
    const records = Object.fromEntries(keys.map((key) => [key, key]));
    expect(dump(bench.store('s1'))).toMatchObject({ records, damage: [] });
  });

  test('has all records but a corrupt one, whose replica a recovery does not use', () => {
    const { bench, keys } = cluster(3);
    bench.run(120_000);
    stopAll(bench);
    const store = bench.store('s1');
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
    expect(actions(plan(bench, 's1'))).toEqual(['rebuild s1', 'recreate s1']);
    expect(recover(bench, 's1', 's2').groups[1]).toMatchObject({
      stores: ['s2'],
      damaged: [{ storeId: 's1' }],
    });
    expect(present(bench, keys)).toEqual(keys);
  });
});
