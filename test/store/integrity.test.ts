import { must, prefixEnd } from '@flotilla/base';
import { machinePrefix, metaKey, type Replica } from '@flotilla/host';
import { GROUP_SHARD } from '@flotilla/kv';
import type { IntegrityTuning } from '@flotilla/store';
import type { VerifyStatus } from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import type { BenchStore } from './bench.ts';
import { MoveBench } from './moves-bench.ts';

const RECORDS = Array.from({ length: 100 }, (_, at) => [`key ${at}`, `value ${at}`] as const);
const Kind = { record: 1, row: 2, expiry: 3, change: 4 } as const;
const CONTROLLER_CONFIG_ROW = 2;

function cluster(integrityTuning: Partial<IntegrityTuning> = {}, stores = ['s1', 's2', 's3']): MoveBench {
  const bench = MoveBench.with({ shardCount: 4, pieceBytes: 256, integrityTuning });
  bench.join([1, ...stores]);
  bench.settled();
  bench.fill(RECORDS);
  bench.put('expiring', 'value', 3_600_000);
  bench.run(200);
  return bench;
}

function replicaOn(store: BenchStore, gid = 1): Replica {
  return must(store.node.host.replica(gid), `a replica of group ${gid} on ${store.id}`);
}

/** A stored key of that kind, from the middle of the replica. */
function storedKey(store: BenchStore, kind: number, gid = 1): Uint8Array {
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

function corruptRecord(store: BenchStore): void {
  store.state.corrupt(storedKey(store, Kind.record));
}

function loseRecord(store: BenchStore): void {
  store.state.delete(storedKey(store, Kind.record));
}

/** Makes the replica skip one write. Its state stays internally consistent. */
function diverge(bench: MoveBench, id: string): void {
  bench.lead(1, 's1');
  vi.spyOn(replicaOn(bench.store(id)).machine, 'apply').mockImplementationOnce(() => {});
  bench.put(`skipped by ${id}`, 'value');
  bench.run(200);
}

function verify(bench: MoveBench, store: string, gid?: number): VerifyStatus {
  const run = bench.core.requestId();
  for (;;) {
    const status = bench.admin('verify', { store, run, gid });
    if (status.done === status.total) return status;
  }
}

function statusText(bench: MoveBench): string {
  return bench
    .admin('status', { after: '' })
    .problems.map(({ what, evidence }) => `${what}: ${evidence}`)
    .join('\n');
}

function expectRebuilt(bench: MoveBench, id: string, gid = 1, raftId = 4): void {
  bench.until(() => {
    const { controller, groups } = bench.store(id).node.config;
    return (
      [controller, ...groups][gid]?.replicas.some(
        (place) => place.raftId === raftId && place.storeId === id,
      ) === true
    );
  }, 120_000);
  bench.run(1_500);
  for (const store of bench.stores) expect(verify(bench, store.id).problems).toEqual([]);
  bench.lead(gid, id);
  for (const [key, value] of RECORDS) expect(bench.get(key)).toBe(value);
  expect(bench.admin('status', { after: '' }).health).toBe('healthy');
}

function expectUntouched(bench: MoveBench): void {
  bench.run(40_000);
  expect(bench.lines('replica-quarantined')).toEqual([]);
  expect(bench.lines('replica-replaced')).toEqual([]);
}

describe('a healthy cluster', () => {
  test('passes every check under steady writes and moves, with a lagging follower', () => {
    const bench = cluster({ scrubIntervalMs: 1_000, sliceBytes: 1_024 });
    bench.lead(1, 's1');
    bench.delayMs = (_from, to) => (to === 's3' ? 40 : 0.3);
    const appenders = ['a', 'b', 'c'].map((key) => bench.appender(key, 4, 10));
    bench.join([2, 's1', 's2', 's3']);
    bench.run(300);
    for (const { id } of bench.stores) expect(verify(bench, id)).toMatchObject({ verified: 3, problems: [] });
    bench.settled();
    bench.check(appenders);
    expect(bench.lines('integrity-finding')).toEqual([]);
  });

  test('is scrubbed in the background without waking idle groups', () => {
    const bench = cluster({ scrubIntervalMs: 2_000 });
    const replicas = bench.stores.map((store) => replicaOn(store));
    bench.until(() => replicas.every(({ quiet }) => quiet.isQuiesced));
    const { checks } = bench.store('s1').node.figures().integrity;
    const before = checks.verified;
    bench.until(() => checks.verified >= before + 6 || replicas.some(({ quiet }) => !quiet.isQuiesced));
    expect(checks.verified).toBe(before + 6);
  });

  test('is scrubbed in bounded, paced slices that leave a snapshot available', () => {
    const bench = cluster({ scrubIntervalMs: 20_000, sliceBytes: 4_096, scrubBytesPerSecond: 100_000 });
    bench.fill(RECORDS.map(([key]) => [key, 'x'.repeat(2_000)]));
    const { node, state } = bench.store('s1');
    const stats = node.figures().integrity;
    bench.until(() => stats.scrubbedBytes > 0);
    let bytes = stats.scrubbedBytes;
    const tookMs = bench.until(() => {
      expect(stats.scrubbedBytes - bytes).toBeLessThan(4_096 + 2_100);
      bytes = stats.scrubbedBytes;
      must(state.snapshot(), 'a free snapshot').close();
      return stats.checks.verified === 2;
    });
    expect(bytes).toBeGreaterThan(200_000);
    expect(tookMs).toBeGreaterThan(2_000);
  });

  test('is not scrubbed if the interval is 0', () => {
    const bench = cluster({ scrubIntervalMs: 0 });
    bench.run(5_000);
    expect(bench.store('s1').node.figures().integrity.scrubbedBytes).toBe(0);
  });
});

describe('a minority replica is rebuilt', () => {
  test('after the background scrub finds a bad checksum on the leader', () => {
    const bench = cluster({ scrubIntervalMs: 5_000 });
    const leader = bench.leader(1);
    corruptRecord(leader);
    expectRebuilt(bench, leader.id);
    expect(leader.node.figures().integrity).toMatchObject({ rebuilds: 1, checks: { corrupt: 1 } });
  });

  test.each([
    ['a record', 1, Kind.record, /records, expected/],
    ['a session row', 1, Kind.row, /session rows, expected/],
    ['an expiry index entry', 1, Kind.expiry, /expiry index/],
    ['a config of the controller', 0, CONTROLLER_CONFIG_ROW, /history/],
  ])('if it has lost %s', (_name, gid, kind, detail) => {
    const bench = cluster();
    const store = bench.store('s2');
    store.state.delete(storedKey(store, kind, gid));
    expect(verify(bench, 's2').problems).toEqual([
      { gid, kind: 'corrupt', detail: expect.stringMatching(detail) },
    ]);
    expectRebuilt(bench, 's2', gid);
  });

  test('if a record is wrong although its checksum is valid', () => {
    const bench = cluster();
    const store = bench.store('s2');
    const key = storedKey(store, Kind.record);
    store.state.put(key, must(store.state.get(key), 'the record').with(-9, 0));
    expect(verify(bench, 's2').problems[0]?.detail).toContain('a record does not match its hash');
    expectRebuilt(bench, 's2');
  });

  test('if it has diverged', () => {
    const bench = cluster();
    diverge(bench, 's3');
    const appender = bench.appender('busy');
    expect(verify(bench, 's2').problems).toEqual([]);
    expect(verify(bench, 's3').problems).toMatchObject([{ gid: 1, kind: 'divergent' }]);
    expect(replicaOn(bench.store('s3')).broken).toContain('digests differ');
    bench.check([appender]);
    expectRebuilt(bench, 's3');
    expect(bench.get('skipped by s3')).toBe('value');
  });

  test.each([0, 1])('if it could not be opened (group %i)', (gid) => {
    const bench = cluster();
    const store = bench.store('s3');
    const { group, generation } = replicaOn(store, gid);
    store.crash();
    store.state.corrupt(metaKey(group, generation));
    store.start();
    bench.run(1_000);
    expect(verify(bench, 's3').problems).toMatchObject([{ gid, kind: 'quarantined' }]);
    expectRebuilt(bench, 's3', gid);
  });

  test('only after a missing member has returned', () => {
    const bench = cluster();
    bench.store('s3').crash();
    corruptRecord(bench.store('s2'));
    expect(verify(bench, 's2').problems).toMatchObject([{ kind: 'corrupt' }]);
    expectUntouched(bench);
    expect(statusText(bench)).toContain(
      'on s2 is not being rebuilt: the other reachable replicas are not a quorum',
    );
    bench.store('s3').start();
    expectRebuilt(bench, 's2');
  });

  test.each([
    ['a bad checksum', corruptRecord],
    ['a lost record', loseRecord],
  ])('if its store loses power when the rebuild for %s is ordered', (_name, inject) => {
    const bench = cluster();
    bench.lead(0, 's1');
    const store = bench.store('s2');
    inject(store);
    verify(bench, 's2', 1);
    store.diskMs = 1_000;
    bench.until(() => bench.store('s1').node.config.groups[0]?.change !== undefined);
    vi.spyOn(store.state, 'crash').mockImplementation(() => store.state.powerCut(() => 0));
    store.crash();
    store.diskMs = 1;
    store.start();
    expectRebuilt(bench, 's2');
  });

  test('after a cooldown if it fails again', () => {
    const bench = cluster({ scrubIntervalMs: 2_000 });
    corruptRecord(bench.store('s2'));
    expectRebuilt(bench, 's2');
    corruptRecord(bench.store('s2'));
    bench.run(40_000);
    expect(replicaOn(bench.store('s2'))).toMatchObject({ raftId: 4, broken: expect.any(String) });
    expect(statusText(bench)).toContain('the disk may be failing');
    expectRebuilt(bench, 's2', 1, 5);
  });

  test('at growing intervals if every new replica fails while it is filled', () => {
    const bench = cluster({ rebuildCooldownMs: 5_000 });
    bench.onApplied = (store, { group, generation, raftId }) => {
      if (store.id !== 's2' || raftId < 4) return;
      store.state.corrupt(metaKey(group, generation));
      store.state.get(metaKey(group, generation));
    };
    corruptRecord(bench.store('s2'));
    verify(bench, 's2');
    bench.run(50_000);
    // Rebuilds start after about 0, 5, 15 and 35 s.
    expect(replicaOn(bench.store('s2')).raftId).toBe(7);
    bench.onApplied = undefined;
    expectRebuilt(bench, 's2', 1, 8);
  });
});

describe('a replica whose data is wrong under valid checksums', () => {
  test('stops serving without a verified quorum, and is rebuilt when there is one', () => {
    const bench = cluster();
    bench.lead(1, 's2');
    bench.store('s3').crash();
    loseRecord(bench.store('s2'));
    verify(bench, 's2', 1);
    expect(replicaOn(bench.store('s2')).broken).toContain('records, expected');
    expectUntouched(bench);
    expect(verify(bench, 's2', 1).problems).toMatchObject([{ kind: 'corrupt' }]);
    bench.store('s3').start();
    for (const [key, value] of RECORDS) expect(bench.get(key)).toBe(value);
    expectRebuilt(bench, 's2');
  });

  test('runs again after a restart, so that the remaining data of a sole replica can be read', () => {
    const bench = cluster({}, ['s1']);
    const store = bench.store('s1');
    loseRecord(store);
    verify(bench, 's1', 1);
    expectUntouched(bench);
    expect(statusText(bench)).toContain('group 1 on s1 stopped');
    store.crash();
    store.start();
    expect(RECORDS.filter(([key, value]) => bench.get(key) !== value)).toHaveLength(1);
  });
});

describe('nothing is quarantined or deleted', () => {
  test('if a second replica has corruption that was not known yet', () => {
    const bench = cluster();
    corruptRecord(bench.store('s2'));
    corruptRecord(bench.store('s3'));
    verify(bench, 's2');
    expectUntouched(bench);
    for (const id of ['s2', 's3']) expect(statusText(bench)).toContain(`group 1 on ${id} is corrupt`);
  });

  test('if the corrupt replica is the only one', () => {
    const bench = cluster({ scrubIntervalMs: 5_000 }, ['s1']);
    corruptRecord(bench.store('s1'));
    expectUntouched(bench);
    expect(statusText(bench)).toContain('group 1 on s1 is corrupt');
  });

  test('if all replicas differ', () => {
    const bench = cluster();
    diverge(bench, 's2');
    diverge(bench, 's3');
    for (const { id } of bench.stores)
      expect(verify(bench, id).problems).toMatchObject([{ kind: 'conflict' }]);
    expectUntouched(bench);
    expect(statusText(bench)).toContain('no majority agrees');
  });

  test('while two replicas differ and the third is down', () => {
    const bench = cluster();
    diverge(bench, 's2');
    bench.store('s3').crash();
    for (const id of ['s1', 's2']) expect(verify(bench, id).problems).toMatchObject([{ kind: 'conflict' }]);
    expectUntouched(bench);
    bench.store('s3').start();
    expectRebuilt(bench, 's2');
  });
});

describe('verify', () => {
  test('detects a lost entry in the change index of a move', () => {
    const bench = cluster();
    bench.policy({ moveBytesPerSecond: 65_536 });
    bench.fill(RECORDS.map(([key]) => [key, 'x'.repeat(10_000)]));
    bench.join([2, 's1', 's2', 's3']);
    const store = bench.store('s2');
    bench.until(() => [0, 1, 2, 3].some((shard) => bench.shard(store, 1, shard)?.openExport !== undefined));
    bench.fill(RECORDS.slice(0, 20));
    expect(verify(bench, 's2', 1)).toMatchObject({ total: 1, verified: 1 });
    store.state.delete(storedKey(store, Kind.change));
    expect(verify(bench, 's2', 1).problems[0]?.detail).toContain('change index');
  });

  test('does not pass a replica that it could not compare', () => {
    const bench = cluster();
    bench.store('s2').crash();
    bench.store('s3').crash();
    expect(verify(bench, 's1', 1)).toMatchObject({
      verified: 0,
      problems: [{ kind: 'unchecked', detail: expect.stringContaining('s2 does not answer') }],
    });
  });

  test('does not pass a replica that it could not read', () => {
    const bench = cluster();
    vi.spyOn(bench.store('s1').state, 'snapshot').mockReturnValue(undefined);
    expect(verify(bench, 's1', 1).problems).toEqual([
      { gid: 1, kind: 'unchecked', detail: 'the store is busy sending snapshots' },
    ]);
  });
});
