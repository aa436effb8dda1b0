import { must, prefixEnd, Reader } from '@flotilla/base';
import { machinePrefix } from '@flotilla/host';
import { GROUP_SHARD } from '@flotilla/kv';
import { FrameKind, Op, readSnapshotChunk } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import type { BenchStore } from './bench.ts';
import { expectLearners, expectVerified, replicaOn, setLearners, withLearner } from './learners-bench.ts';
import { sendAdmin } from './membership.ts';
import type { MoveBench } from './moves-bench.ts';

const VALUE = 'x'.repeat(1_000);
const CHANGED_SHARD = 2;

function filled(records: number): MoveBench {
  const bench = withLearner({ logKeepBytes: 2_000 });
  bench.fill(Array.from({ length: records }, (_, at) => [`key ${at}`, VALUE]));
  expectLearners(bench, ['s4']);
  bench.run(500);
  return bench;
}

/** Stops the store, and changes one shard until the entries that the store needs are compacted. */
function fallBehind(bench: MoveBench, id = 's4'): void {
  bench.store(id).crash();
  const [deleted = '', updated = ''] = bench.keys(CHANGED_SHARD, 2);
  bench.write(Op.delete, deleted, '', {}, () => {});
  for (const key of [updated, ...bench.keys(CHANGED_SHARD, 5, 'new')]) bench.put(key, VALUE);
  bench.run(300);
}

/** Loses the store's frames for which `passes` returns false. */
function tap({ links }: BenchStore, passes: (kind: number, body: Uint8Array, to: string) => boolean): void {
  const send = links.send.bind(links);
  vi.spyOn(links, 'send').mockImplementation(
    (to, lane, kind, body, urgency) => !passes(kind, body, to) || send(to, lane, kind, body, urgency),
  );
}

function expectCaughtUp(bench: MoveBench): void {
  expectLearners(bench, ['s4']);
  expectVerified(bench, 's4');
}

test('a returning replica receives only parts of the shard that differs', () => {
  const bench = filled(2_000);
  fallBehind(bench);
  const shards = new Set<number>();
  let bytes = 0;
  tap(bench.leader(1), (kind, body) => {
    if (kind === FrameKind.snapshotSummary || kind === FrameKind.snapshotChunk) bytes += body.length;
    if (kind !== FrameKind.snapshotChunk) return true;
    for (
      const from = new Reader(readSnapshotChunk(body).items);
      from.remaining > 0;
      from.bytes32(body.length)
    ) {
      const [area, high = 0, low = 0] = from.bytes16(body.length);
      if (area === 1) shards.add(256 * high + low);
    }
    return true;
  });
  bench.store('s4').start();
  expectCaughtUp(bench);
  expect([...shards]).toEqual([CHANGED_SHARD, GROUP_SHARD]);
  expect(bytes).toBeLessThan(40_000);
  expect(bench.store('s4').node.host.figures().snapshotReusedBytes).toBeGreaterThan(2_000_000);
});

test('a replica that stopped in the middle of a split catches up after the doubling', () => {
  const bench = filled(2_000);
  const store = bench.store('s4');
  const isSplitting = (): boolean => bench.shard(store, 1, 1)?.split !== undefined;
  sendAdmin(bench, 'doubleShards', { from: 4, plan: false, force: true });
  bench.until(isSplitting);
  store.state.commit(() => bench.time.set(0, () => store.crash()));
  bench.until(() => bench.config.shards.length === 8 && bench.config.extensions?.doubling === undefined);
  fallBehind(bench);
  store.start();
  expect(isSplitting()).toBe(true);
  expectCaughtUp(bench);
  expect(store.node.host.figures().snapshotReusedBytes).toBeGreaterThan(0);
});

test('a crash at any point leaves the old or the new state', () => {
  const bench = filled(300);
  const store = bench.store('s4');
  const outcomes = new Set<boolean>();
  for (let afterMs = 0; !outcomes.has(true); afterMs += 0.25) {
    const before = replicaOn(bench, 's4')?.generation;
    fallBehind(bench);
    const received = bench.lines('snapshot-receive').length;
    store.start();
    bench.until(() => bench.lines('snapshot-receive').length > received);
    bench.run(afterMs);
    store.crash();
    store.start();
    outcomes.add(replicaOn(bench, 's4')?.generation !== before);
    expectCaughtUp(bench);
  }
  expect([...outcomes]).toEqual([false, true]);
  expect(bench.lines('replica-quarantined')).toEqual([]);
});

test('corrupt and missing local records are received instead of reused', () => {
  const bench = filled(300);
  const { group, generation } = must(replicaOn(bench, 's4'), 'the read replica');
  fallBehind(bench);
  const store = bench.store('s4');
  store.start();
  const prefix = machinePrefix(group, generation);
  const keys: Uint8Array[] = [];
  store.state.raw.scan(prefix, prefixEnd(prefix), (key) => keys.push(key.slice()) < 50);
  store.state.corrupt(must(keys[10], 'a record'));
  store.state.delete(must(keys[40], 'a record'));
  expectCaughtUp(bench);
  expect(bench.lines('replica-quarantined')).toEqual([]);
});

test.each(['snapshotSummary', 'snapshotSummaryReply', 'snapshotChunk'] as const)(
  'a lost %s restarts the snapshot',
  (name) => {
    const bench = filled(300);
    fallBehind(bench);
    bench.store('s4').start();
    let seen = 0;
    for (const store of bench.stores) tap(store, (kind) => kind !== FrameKind[name] || seen++ > 0);
    bench.until(() => bench.store('s4').node.host.figures().snapshotsInstalled === 1, 3_000);
    expect(bench.leader(1).node.host.figures().snapshotsFailed).toBeGreaterThan(0);
    expectCaughtUp(bench);
  },
);

test('stalled snapshots to read replicas do not delay that of a voter', () => {
  const bench = filled(10);
  bench.lead(1, 's1');
  fallBehind(bench);
  fallBehind(bench, 's3');
  tap(bench.store('s1'), (kind, _body, to) => kind !== FrameKind.snapshotChunk || to === 's3');
  bench.store('s4').start();
  setLearners(bench, ['s4', 's5']);
  bench.run(2_000);
  bench.store('s3').start();
  bench.run(2_000);
  expect(replicaOn(bench, 's3')?.applied.index).toBe(replicaOn(bench, 's1')?.applied.index);
});
