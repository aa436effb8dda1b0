import { must, prefixEnd, Reader } from '@flotilla/base';
import { machinePrefix } from '@flotilla/host';
import { GROUP_SHARD } from '@flotilla/kv';
import { FrameKind, Op, readSnapshotChunk } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import type { ClusterFixture } from '../../support/store/cluster.ts';
import {
  expectLearners,
  expectVerified,
  replicaOn,
  setLearners,
  withLearner,
} from '../../support/store/learners.ts';
import { sendAdmin } from '../../support/store/membership.ts';
import type { StoreFixture } from '../../support/store/store.ts';

const VALUE = 'x'.repeat(1_000);
const CHANGED_SHARD = 2;

function filled(records: number): ClusterFixture {
  const cluster = withLearner({ tuning: { logKeepBytes: 2_000 } });
  cluster.fill(Array.from({ length: records }, (_, at) => [`key ${at}`, VALUE]));
  expectLearners(cluster, ['s4']);
  cluster.run(500);
  return cluster;
}

/** Stops the store, and changes one shard until the entries that the store needs are compacted. */
function fallBehind(cluster: ClusterFixture, id = 's4'): void {
  cluster.store(id).crash();
  const [deleted = '', updated = ''] = cluster.keys(CHANGED_SHARD, 2);
  cluster.write(Op.delete, deleted, '', {}, () => {});
  for (const key of [updated, ...cluster.keys(CHANGED_SHARD, 5, 'new')]) cluster.put(key, VALUE);
  cluster.run(300);
}

/** Loses the store's frames for which `passes` returns false. */
function tap({ links }: StoreFixture, passes: (kind: number, body: Uint8Array, to: string) => boolean): void {
  const send = links.send.bind(links);
  vi.spyOn(links, 'send').mockImplementation(
    (to, lane, kind, body, urgency) => !passes(kind, body, to) || send(to, lane, kind, body, urgency),
  );
}

function expectCaughtUp(cluster: ClusterFixture): void {
  expectLearners(cluster, ['s4']);
  expectVerified(cluster, 's4');
}

test('a returning replica receives only parts of the shard that differs', () => {
  const cluster = filled(2_000);
  fallBehind(cluster);
  const shards = new Set<number>();
  let bytes = 0;
  tap(cluster.leader(1), (kind, body) => {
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
  cluster.store('s4').start();
  expectCaughtUp(cluster);
  expect([...shards]).toEqual([CHANGED_SHARD, GROUP_SHARD]);
  expect(bytes).toBeLessThan(40_000);
  expect(cluster.store('s4').node.host.stats().snapshotReusedBytes).toBeGreaterThan(2_000_000);
});

test('a replica that stopped in the middle of a split catches up after the doubling', () => {
  const cluster = filled(2_000);
  const store = cluster.store('s4');
  const isSplitting = (): boolean => cluster.shard(store, 1, 1)?.split !== undefined;
  sendAdmin(cluster, 'doubleShards', { from: 4, plan: false, force: true });
  cluster.until(isSplitting);
  store.state.commit(() => cluster.time.set(0, () => store.crash()));
  cluster.until(
    () => cluster.config.shards.length === 8 && cluster.config.extensions?.doubling === undefined,
  );
  fallBehind(cluster);
  store.start();
  expect(isSplitting()).toBe(true);
  expectCaughtUp(cluster);
  expect(store.node.host.stats().snapshotReusedBytes).toBeGreaterThan(0);
});

test('a crash at any point leaves the old or the new state', () => {
  const cluster = filled(300);
  const store = cluster.store('s4');
  const outcomes = new Set<boolean>();
  for (let afterMs = 0; !outcomes.has(true); afterMs += 0.25) {
    const before = replicaOn(cluster, 's4')?.generation;
    fallBehind(cluster);
    const received = cluster.lines('snapshot-receive').length;
    store.start();
    cluster.until(() => cluster.lines('snapshot-receive').length > received);
    cluster.run(afterMs);
    store.crash();
    store.start();
    outcomes.add(replicaOn(cluster, 's4')?.generation !== before);
    expectCaughtUp(cluster);
  }
  expect([...outcomes]).toEqual([false, true]);
  expect(cluster.lines('replica-quarantined')).toEqual([]);
});

test('corrupt and missing local records are received instead of reused', () => {
  const cluster = filled(300);
  const { group, generation } = must(replicaOn(cluster, 's4'), 'the read replica');
  fallBehind(cluster);
  const store = cluster.store('s4');
  store.start();
  const prefix = machinePrefix(group, generation);
  const keys: Uint8Array[] = [];
  store.state.raw.scan(prefix, prefixEnd(prefix), (key) => keys.push(key.slice()) < 50);
  store.state.corrupt(must(keys[10], 'a record'));
  store.state.delete(must(keys[40], 'a record'));
  expectCaughtUp(cluster);
  expect(cluster.lines('replica-quarantined')).toEqual([]);
});

test.each(['snapshotSummary', 'snapshotSummaryReply', 'snapshotChunk'] as const)(
  'a lost %s restarts the snapshot',
  (name) => {
    const cluster = filled(300);
    fallBehind(cluster);
    cluster.store('s4').start();
    let seen = 0;
    for (const store of cluster.stores) tap(store, (kind) => kind !== FrameKind[name] || seen++ > 0);
    cluster.until(() => cluster.store('s4').node.host.stats().snapshotsInstalled === 1, 3_000);
    expect(cluster.leader(1).node.host.stats().snapshotsFailed).toBeGreaterThan(0);
    expectCaughtUp(cluster);
  },
);

test('stalled snapshots to read replicas do not delay that of a voter', () => {
  const cluster = filled(10);
  cluster.lead(1, 's1');
  fallBehind(cluster);
  fallBehind(cluster, 's3');
  tap(cluster.store('s1'), (kind, _body, to) => kind !== FrameKind.snapshotChunk || to === 's3');
  cluster.store('s4').start();
  setLearners(cluster, ['s4', 's5']);
  cluster.run(2_000);
  cluster.store('s3').start();
  cluster.run(2_000);
  expect(replicaOn(cluster, 's3')?.applied.index).toBe(replicaOn(cluster, 's1')?.applied.index);
});
