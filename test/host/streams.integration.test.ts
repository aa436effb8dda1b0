import { Writer } from '@flotilla/base';
import { FrameKind, readSnapshotAck } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';

/** Returns a cluster with a stopped follower that needs a snapshot of several windows. */
function streaming(tuning: object = {}): {
  readonly cluster: HostCluster;
  readonly away: HostStore;
  sender: HostStore;
} {
  const cluster = new HostCluster(3, {
    logKeepBytes: 2_000,
    snapshotSilenceMs: 2_000,
    ...tuning,
  }).withLeader();
  cluster.settle();
  const away = cluster.followers()[0] as HostStore;
  away.crash();
  for (let at = 0; at < 16; at++) cluster.write(`line ${at} ${'x'.repeat(150_000)}`);
  cluster.run(100);
  return { cluster, away, sender: cluster.leader() };
}

function caughtUp(cluster: HostCluster, store: HostStore): boolean {
  return store.replica().applied.index === cluster.leaderOf()?.replica().applied.index;
}

const received = (store: HostStore): number =>
  store.events.filter((event) => event.startsWith('snapshot-receive')).length;

test('a chunk of an unknown stream is refused immediately, without a timeout', () => {
  const { cluster, away } = streaming({ snapshotSilenceMs: 60_000 });
  let lost = 1;
  cluster.wires.tap = (frame) => frame.kind !== FrameKind.snapshotOffer || lost-- <= 0;
  away.start();
  expect(cluster.until(() => caughtUp(cluster, away))).toBeLessThan(1_000);
});

test('a stream needs no timeout while the inbox of its receiver is full', () => {
  const { cluster, away, sender } = streaming({ snapshotSilenceMs: 60_000 });
  // From the offer until the snapshot is installed.
  const isFull = (): boolean =>
    sender.events.some((event) => event.startsWith('snapshot-send')) &&
    !away.events.some((event) => event.startsWith('snapshot-installed'));
  away.hooks = { failpoints: { take: (point) => point === 'inbox-full' && isFull() } };
  away.start();
  expect(cluster.until(() => caughtUp(cluster, away))).toBeLessThan(2_000);
});

test('an offer that the link rejects ends its stream immediately', () => {
  const { cluster, away } = streaming({ snapshotSilenceMs: 60_000 });
  const refused = cluster.wires.refuse((frame) => frame.kind === FrameKind.snapshotOffer, 1);
  let unasked = 0;
  cluster.wires.tap = (frame) => {
    if (frame.kind === FrameKind.snapshotChunk && received(away) === 0) unasked++;
    return true;
  };
  away.start();
  cluster.until(() => refused.count === 1);
  expect(unasked).toBe(0);
  expect(cluster.until(() => caughtUp(cluster, away))).toBeLessThan(1_000);
});

test('offers that the link rejects are retried with backoff', () => {
  const { cluster, away } = streaming();
  const refused = cluster.wires.refuse((frame) => frame.kind === FrameKind.snapshotOffer, 1_000);
  away.start();
  cluster.run(10_000);
  expect(refused.count).toBeGreaterThan(3);
  expect(refused.count).toBeLessThan(10);
  cluster.wires.refuse(() => false, 0);
  expect(cluster.until(() => caughtUp(cluster, away))).toBeLessThan(10_000);
});

test('lost acknowledgements time out the stream at both ends, and it restarts', () => {
  const { cluster, away } = streaming();
  cluster.wires.tap = (frame) => frame.kind !== FrameKind.snapshotAck;
  away.start();
  cluster.until(() => received(away) > 0);
  cluster.run(1_900);
  expect(received(away)).toBe(1);
  // The receiver's refusal is lost too, so the sender must time out on its own.
  cluster.run(3_000);
  cluster.wires.tap = () => true;
  expect(cluster.until(() => caughtUp(cluster, away))).toBeLessThan(2_500);
});

test('the receiver releases the slot of a silent sender', () => {
  const { cluster, away, sender } = streaming();
  cluster.wires.tap = (frame) => frame.kind !== FrameKind.snapshotChunk;
  away.start();
  cluster.until(() => received(away) > 0);
  const verdicts: number[] = [];
  cluster.wires.tap = (frame) => {
    if (frame.kind === FrameKind.snapshotAck && frame.from === away.id) {
      verdicts.push(readSnapshotAck(frame.body).verdict);
    }
    return frame.kind !== FrameKind.snapshotChunk && frame.kind !== FrameKind.snapshotOffer;
  };
  cluster.run(2_200);
  expect(verdicts).toContain(2);
  expect(sender.fatal).toEqual([]);
});

test('corruption after the first window stops only the sending replica', () => {
  const { cluster, away, sender } = streaming();
  sender.state.corrupt(sender.journal().keyOf(sender.replica().applied.index - 1));
  away.start();
  cluster.until(() => sender.replica().broken !== undefined);
  expect(sender.fatal).toEqual([]);
  cluster.until(() => cluster.leaderOf() !== undefined && cluster.leaderOf() !== sender);
  cluster.until(() => caughtUp(cluster, away));
});

test('an expired state view ends its stream, and the next stream uses a newer state', () => {
  const { cluster, away, sender } = streaming({ snapshotSilenceMs: 3_600_000 });
  cluster.wires.tap = (frame) => frame.kind !== FrameKind.snapshotAck;
  away.start();
  cluster.until(() => received(away) > 0);
  cluster.run(11 * 60_000);
  cluster.wires.tap = () => true;
  // A late acknowledgement makes the sender read the next chunk.
  const out = new Writer(16);
  out.u53(1);
  out.u32(3);
  out.u8(0);
  cluster.wires.replay({
    from: away.id,
    to: sender.id,
    lane: 1,
    kind: FrameKind.snapshotAck,
    body: out.finish(),
  });
  cluster.until(() => caughtUp(cluster, away));
  expect(sender.events.some((event) => event.startsWith('snapshot-abandoned'))).toBe(true);
  expect(sender.replica().broken).toBeUndefined();
});

test('chunks that become durable after a fatal error are not acknowledged', () => {
  const { cluster, away } = streaming();
  away.diskMs = 30;
  away.start();
  cluster.until(() => received(away) > 0);
  let after = 0;
  cluster.wires.tap = (frame) => {
    if (frame.from === away.id && away.fatal.length > 0) after++;
    return true;
  };
  // The log fails during the 30 ms that chunks take to become durable.
  cluster.run(5);
  expect(away.state.pendingCommits).toBeGreaterThan(0);
  away.log.failNextCommit();
  away.log.commit([], () => {});
  away.host.stop();
  away.fatal.push('as after a failed commit');
  cluster.run(200);
  expect(after).toBe(0);
});
