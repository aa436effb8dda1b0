import { keyAfter, must, prefixEnd } from '@flotilla/base';
import { machinePrefix, metaKey, type Replica } from '@flotilla/host';
import { GROUP_SHARD } from '@flotilla/kv';
import { UnreadableStateError } from '@flotilla/ports';
import type { IntegrityTuning } from '@flotilla/store';
import type { VerifyStatus } from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import { Appender, checkAppenders } from '../../support/store/appender.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';
import type { StoreFixture } from '../../support/store/store.ts';

const RECORDS = Array.from({ length: 100 }, (_, at) => [`key ${at}`, `value ${at}`] as const);
const Kind = { record: 1, row: 2, expiry: 3, change: 4 } as const;
const CONTROLLER_CONFIG_ROW = 2;

function startCluster(
  integrityTuning: Partial<IntegrityTuning> = {},
  stores = ['s1', 's2', 's3'],
): ClusterFixture {
  const cluster = ClusterFixture.start({ shardCount: 4, pieceBytes: 256, integrityTuning });
  cluster.join([1, ...stores]);
  cluster.settled();
  cluster.fill(RECORDS);
  cluster.put('expiring', 'value', 3_600_000);
  cluster.run(200);
  return cluster;
}

function replicaOn(store: StoreFixture, gid = 1): Replica {
  return must(store.node.host.replica(gid), `a replica of group ${gid} on ${store.id}`);
}

/** A stored key of that kind, from the middle of the replica. */
function storedKey(store: StoreFixture, kind: number, gid = 1): Uint8Array {
  const { group, generation } = replicaOn(store, gid);
  const prefix = machinePrefix(group, generation);
  const end = gid === 0 ? prefixEnd(prefix) : Uint8Array.of(...prefix, GROUP_SHARD >> 8);
  const keys: Uint8Array[] = [];
  store.state.raw.scan(prefix, end, (key) => {
    if (key[prefix.length + (gid === 0 ? 0 : 10)] === kind) keys.push(key.slice());
    return true;
  });
  return must(keys[keys.length >> 1], `a key of kind ${kind}`);
}

function corruptRecord(store: StoreFixture): void {
  store.state.corrupt(storedKey(store, Kind.record));
}

function loseRecord(store: StoreFixture): void {
  store.state.delete(storedKey(store, Kind.record));
}

/** Makes the replica skip one write. Its state stays internally consistent. */
function diverge(cluster: ClusterFixture, id: string): void {
  cluster.lead(1, 's1');
  vi.spyOn(replicaOn(cluster.store(id)).machine, 'apply').mockImplementationOnce(() => {});
  cluster.put(`skipped by ${id}`, 'value');
  cluster.run(200);
}

function verify(cluster: ClusterFixture, store: string, gid?: number): VerifyStatus {
  const run = cluster.core.requestId();
  for (;;) {
    const status = cluster.admin('verify', { store, run, gid });
    if (status.done === status.total) return status;
  }
}

function statusText(cluster: ClusterFixture): string {
  return cluster
    .admin('status', { after: '' })
    .problems.map(({ what, evidence }) => `${what}: ${evidence}`)
    .join('\n');
}

function expectRebuilt(cluster: ClusterFixture, id: string, gid = 1, raftId = 4): void {
  cluster.until(() => {
    const { controller, groups } = cluster.store(id).node.config;
    return (
      [controller, ...groups][gid]?.replicas.some(
        (place) => place.raftId === raftId && place.storeId === id,
      ) === true
    );
  }, 120_000);
  cluster.run(1_500);
  for (const store of cluster.stores) expect(verify(cluster, store.id).problems).toEqual([]);
  cluster.lead(gid, id);
  for (const [key, value] of RECORDS) expect(cluster.get(key)).toBe(value);
  expect(cluster.admin('status', { after: '' }).health).toBe('healthy');
}

function expectUntouched(cluster: ClusterFixture): void {
  cluster.run(40_000);
  expect(cluster.lines('replica-quarantined')).toEqual([]);
  expect(cluster.lines('replica-replaced')).toEqual([]);
}

describe('a healthy cluster', () => {
  test('passes every check under steady writes and moves, with a lagging follower', () => {
    const cluster = startCluster({ scrubIntervalMs: 1_000, sliceBytes: 1_024 });
    cluster.lead(1, 's1');
    cluster.delayMs = (_from, to) => (to === 's3' ? 40 : 0.3);
    const appenders = ['a', 'b', 'c'].map((key) => new Appender(cluster, key, 4, 10));
    cluster.join([2, 's1', 's2', 's3']);
    cluster.run(300);
    for (const { id } of cluster.stores)
      expect(verify(cluster, id)).toMatchObject({ verified: 3, problems: [] });
    cluster.settled();
    checkAppenders(cluster, appenders);
    expect(cluster.lines('integrity-finding')).toEqual([]);
  });

  test('is scrubbed in the background without waking idle groups', () => {
    const cluster = startCluster({ scrubIntervalMs: 2_000 });
    const replicas = cluster.stores.map((store) => replicaOn(store));
    cluster.until(() => replicas.every(({ quiet }) => quiet.isQuiesced));
    const { checks } = cluster.store('s1').node.stats().integrity;
    const before = checks.verified;
    cluster.until(() => checks.verified >= before + 6 || replicas.some(({ quiet }) => !quiet.isQuiesced));
    expect(checks.verified).toBe(before + 6);
  });

  test('is scrubbed in bounded, paced slices that leave a snapshot available', () => {
    const cluster = startCluster({
      scrubIntervalMs: 20_000,
      sliceBytes: 4_096,
      scrubBytesPerSecond: 100_000,
    });
    cluster.fill(RECORDS.map(([key]) => [key, 'x'.repeat(2_000)]));
    const { node, state } = cluster.store('s1');
    const stats = node.stats().integrity;
    cluster.until(() => stats.scrubbedBytes > 0);
    let bytes = stats.scrubbedBytes;
    const tookMs = cluster.until(() => {
      expect(stats.scrubbedBytes - bytes).toBeLessThan(4_096 + 2_100);
      bytes = stats.scrubbedBytes;
      must(state.snapshot(), 'a free snapshot').close();
      return stats.checks.verified === 2;
    });
    expect(bytes).toBeGreaterThan(200_000);
    expect(tookMs).toBeGreaterThan(2_000);
  });

  test('is not scrubbed if the interval is 0', () => {
    const cluster = startCluster({ scrubIntervalMs: 0 });
    cluster.run(5_000);
    expect(cluster.store('s1').node.stats().integrity.scrubbedBytes).toBe(0);
  });
});

describe('a minority replica is rebuilt', () => {
  test('after the background scrub finds a bad checksum on the leader', () => {
    const cluster = startCluster({ scrubIntervalMs: 5_000 });
    const leader = cluster.leader(1);
    corruptRecord(leader);
    expectRebuilt(cluster, leader.id);
    expect(leader.node.stats().integrity).toMatchObject({ rebuilds: 1, checks: { corrupt: 1 } });
  });

  test.each([
    ['a record', 1, Kind.record, /records, expected/],
    ['a session row', 1, Kind.row, /session rows, expected/],
    ['an expiry index entry', 1, Kind.expiry, /expiry index/],
    ['a config of the controller', 0, CONTROLLER_CONFIG_ROW, /history/],
  ])('if it has lost %s', (_name, gid, kind, detail) => {
    const cluster = startCluster();
    const store = cluster.store('s2');
    store.state.delete(storedKey(store, kind, gid));
    expect(verify(cluster, 's2').problems).toEqual([
      { gid, kind: 'corrupt', detail: expect.stringMatching(detail) },
    ]);
    expectRebuilt(cluster, 's2', gid);
  });

  test('if a record is wrong although its checksum is valid', () => {
    const cluster = startCluster();
    const store = cluster.store('s2');
    const key = storedKey(store, Kind.record);
    store.state.put(key, must(store.state.get(key), 'the record').with(-9, 0));
    expect(verify(cluster, 's2').problems[0]?.detail).toContain('a record does not match its hash');
    expectRebuilt(cluster, 's2');
  });

  test('if it has diverged', () => {
    const cluster = startCluster();
    diverge(cluster, 's3');
    const appender = new Appender(cluster, 'busy');
    expect(verify(cluster, 's2').problems).toEqual([]);
    expect(verify(cluster, 's3').problems).toMatchObject([{ gid: 1, kind: 'divergent' }]);
    expect(replicaOn(cluster.store('s3')).broken).toContain('digests differ');
    checkAppenders(cluster, [appender]);
    expectRebuilt(cluster, 's3');
    expect(cluster.get('skipped by s3')).toBe('value');
  });

  test.each([0, 1])('if it could not be opened (group %i)', (gid) => {
    const cluster = startCluster();
    const store = cluster.store('s3');
    const { group, generation } = replicaOn(store, gid);
    store.crash();
    store.state.corrupt(metaKey(group, generation));
    store.start();
    cluster.run(1_000);
    expect(verify(cluster, 's3').problems).toMatchObject([{ gid, kind: 'quarantined' }]);
    expectRebuilt(cluster, 's3', gid);
  });

  test('only after a missing member has returned', () => {
    const cluster = startCluster();
    cluster.store('s3').crash();
    corruptRecord(cluster.store('s2'));
    expect(verify(cluster, 's2').problems).toMatchObject([{ kind: 'corrupt' }]);
    expectUntouched(cluster);
    expect(statusText(cluster)).toContain(
      'on s2 is not being rebuilt: the other reachable replicas are not a quorum',
    );
    cluster.store('s3').start();
    expectRebuilt(cluster, 's2');
  });

  test.each([
    ['a bad checksum', corruptRecord],
    ['a lost record', loseRecord],
  ])('if its store loses power when the rebuild for %s is ordered', (_name, inject) => {
    const cluster = startCluster();
    cluster.lead(0, 's1');
    const store = cluster.store('s2');
    inject(store);
    verify(cluster, 's2', 1);
    store.diskMs = 1_000;
    cluster.until(() => cluster.store('s1').node.config.groups[0]?.change !== undefined);
    vi.spyOn(store.state, 'crash').mockImplementation(() => store.state.powerCut(() => 0));
    store.crash();
    store.diskMs = 1;
    store.start();
    expectRebuilt(cluster, 's2');
  });

  test('after a cooldown if it fails again', () => {
    const cluster = startCluster({ scrubIntervalMs: 2_000 });
    corruptRecord(cluster.store('s2'));
    expectRebuilt(cluster, 's2');
    corruptRecord(cluster.store('s2'));
    cluster.run(40_000);
    expect(replicaOn(cluster.store('s2'))).toMatchObject({ raftId: 4, broken: expect.any(String) });
    expect(statusText(cluster)).toContain('the disk may be failing');
    expectRebuilt(cluster, 's2', 1, 5);
  });

  test('at growing intervals if every new replica fails while it is filled', () => {
    const cluster = startCluster({ rebuildCooldownMs: 5_000 });
    cluster.onApplied = (store, { group, generation, raftId }) => {
      if (store.id !== 's2' || raftId < 4) return;
      store.state.corrupt(metaKey(group, generation));
      store.state.get(metaKey(group, generation));
    };
    corruptRecord(cluster.store('s2'));
    verify(cluster, 's2');
    cluster.run(50_000);
    // Rebuilds start after about 0, 5, 15 and 35 s.
    expect(replicaOn(cluster.store('s2')).raftId).toBe(7);
    cluster.onApplied = undefined;
    expectRebuilt(cluster, 's2', 1, 8);
  });
});

describe('a replica whose data is wrong under valid checksums', () => {
  test('stops serving without a verified quorum, and is rebuilt when there is one', () => {
    const cluster = startCluster();
    cluster.lead(1, 's2');
    cluster.store('s3').crash();
    loseRecord(cluster.store('s2'));
    verify(cluster, 's2', 1);
    expect(replicaOn(cluster.store('s2')).broken).toContain('records, expected');
    expectUntouched(cluster);
    expect(verify(cluster, 's2', 1).problems).toMatchObject([{ kind: 'corrupt' }]);
    cluster.store('s3').start();
    for (const [key, value] of RECORDS) expect(cluster.get(key)).toBe(value);
    expectRebuilt(cluster, 's2');
  });

  test('runs again after a restart, so that the remaining data of a sole replica can be read', () => {
    const cluster = startCluster({}, ['s1']);
    const store = cluster.store('s1');
    loseRecord(store);
    verify(cluster, 's1', 1);
    expectUntouched(cluster);
    expect(statusText(cluster)).toContain('group 1 on s1 stopped');
    store.crash();
    store.start();
    expect(RECORDS.filter(([key, value]) => cluster.get(key) !== value)).toHaveLength(1);
  });
});

describe('nothing is quarantined or deleted', () => {
  test('if a second replica has corruption that was not known yet', () => {
    const cluster = startCluster();
    corruptRecord(cluster.store('s2'));
    corruptRecord(cluster.store('s3'));
    verify(cluster, 's2');
    expectUntouched(cluster);
    for (const id of ['s2', 's3']) expect(statusText(cluster)).toContain(`group 1 on ${id} is corrupt`);
    cluster.lead(1, 's1');
    for (const [key, value] of RECORDS) expect(cluster.get(key)).toBe(value);
  });

  test('if the corrupt replica is the only one', () => {
    const cluster = startCluster({ scrubIntervalMs: 5_000 }, ['s1']);
    corruptRecord(cluster.store('s1'));
    expectUntouched(cluster);
    expect(statusText(cluster)).toContain('group 1 on s1 is corrupt');
    expect(replicaOn(cluster.store('s1')).broken).toContain('checksum');
  });

  test('if all replicas differ', () => {
    const cluster = startCluster();
    diverge(cluster, 's2');
    diverge(cluster, 's3');
    for (const { id } of cluster.stores)
      expect(verify(cluster, id).problems).toMatchObject([{ kind: 'conflict' }]);
    expectUntouched(cluster);
    expect(statusText(cluster)).toContain('no majority agrees');
  });

  test('while two replicas differ and the third is down', () => {
    const cluster = startCluster();
    diverge(cluster, 's2');
    cluster.store('s3').crash();
    for (const id of ['s1', 's2']) expect(verify(cluster, id).problems).toMatchObject([{ kind: 'conflict' }]);
    expectUntouched(cluster);
    cluster.store('s3').start();
    expectRebuilt(cluster, 's2');
  });
});

describe('a loss that a merge has found', () => {
  const report = (store: StoreFixture, from: Uint8Array) =>
    Object.assign(store.state, {
      lostRanges: () => [{ from, to: keyAfter(from), why: 'table 7 is corrupt' }],
    });

  test('stops its replica, which is then rebuilt', () => {
    const cluster = startCluster();
    report(cluster.store('s2'), storedKey(cluster.store('s2'), Kind.record));
    expectRebuilt(cluster, 's2');
    expect(cluster.lines('replica-suspended')).toHaveLength(1);
  });

  test('in a sole replica shows in the status at once, and a restart can undo it', () => {
    const cluster = startCluster({}, ['s1']);
    const store = cluster.store('s1');
    report(store, storedKey(store, Kind.record));
    cluster.run(1_100);
    expect(statusText(cluster)).toContain('group 1 on s1 stopped: table 7 is corrupt');
    expectUntouched(cluster);
    store.crash();
    store.start();
    for (const [key, value] of RECORDS) expect(cluster.get(key)).toBe(value);
  });

  test('in the stored config is reported, and the config is written again', () => {
    const cluster = startCluster();
    const store = cluster.store('s1');
    const key = Uint8Array.of(0xff, 0xff, 0xff, 0xff, 1);
    const config = must(store.state.get(key), 'the config').slice();
    store.state.delete(key);
    report(store, key);
    cluster.run(1_100);
    expect(statusText(cluster)).toContain('the metadata of store s1 is corrupt');
    expect(store.state.get(key)).toEqual(config);
  });
});

describe('verify', () => {
  test.each([
    [[1], []],
    [[1, 1], ['corrupt']],
    [[1, 2, 3, 4], ['unchecked']],
  ])('after failed reads of the blocks %j reports %j', (blocks, kinds) => {
    const cluster = startCluster();
    const snapshot = vi.spyOn(cluster.store('s2').state, 'snapshot');
    for (const block of blocks) {
      const fail = () => {
        throw new UnreadableStateError(`block ${block} is unreadable`);
      };
      snapshot.mockReturnValueOnce({ get: fail, scan: fail, close() {} });
    }
    expect(verify(cluster, 's2', 1).problems.map(({ kind }) => kind)).toEqual(kinds);
  });

  test('detects a lost entry in the change index of a move', () => {
    const cluster = startCluster();
    cluster.policy({ moveBytesPerSecond: 65_536 });
    cluster.fill(RECORDS.map(([key]) => [key, 'x'.repeat(10_000)]));
    cluster.join([2, 's1', 's2', 's3']);
    const store = cluster.store('s2');
    cluster.until(() =>
      [0, 1, 2, 3].some((shard) => cluster.shard(store, 1, shard)?.openExport !== undefined),
    );
    cluster.fill(RECORDS.slice(0, 20));
    expect(verify(cluster, 's2', 1)).toMatchObject({ total: 1, verified: 1 });
    store.state.delete(storedKey(store, Kind.change));
    expect(verify(cluster, 's2', 1).problems[0]?.detail).toContain('change index');
  });

  test('does not pass a replica that it could not compare', () => {
    const cluster = startCluster();
    cluster.store('s2').crash();
    cluster.store('s3').crash();
    expect(verify(cluster, 's1', 1)).toMatchObject({
      verified: 0,
      problems: [{ kind: 'unchecked', detail: expect.stringContaining('s2 does not answer') }],
    });
  });

  test('does not pass a replica that it could not read', () => {
    const cluster = startCluster();
    vi.spyOn(cluster.store('s1').state, 'snapshot').mockReturnValue(undefined);
    expect(verify(cluster, 's1', 1).problems).toEqual([
      { gid: 1, kind: 'unchecked', detail: 'the store is busy sending snapshots' },
    ]);
  });
});
