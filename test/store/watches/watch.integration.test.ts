import { must, utf8Decode, utf8Encode } from '@flotilla/base';
import { type StreamEvent, WatchStream } from '@flotilla/client/core';
import { DataGroup } from '@flotilla/kv';
import {
  defaultWatchPolicy,
  FEED_RENEWAL_MS,
  FilterKind,
  limits,
  MoveStep,
  Op,
  Status,
} from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { afterStep } from '../../support/store/moves.ts';

// These tests run whole clusters, which is slow on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

const ALL = ['s1', 's2', 's3'] as const;

function twoGroups(leaseEnabled = false): ClusterFixture {
  const cluster = new ClusterFixture({ count: 3, shardCount: 4, tuning: { leaseEnabled } });
  cluster.bootstrap().until(() => cluster.config.stores.length === ALL.length);
  cluster.join([1, ...ALL], [2, ...ALL]);
  cluster.settled();
  return cluster;
}

/** Takes the events of a watch as they arrive, unless it is paused. */
class Consumer {
  readonly stream: WatchStream;
  readonly events: StreamEvent[] = [];
  isPaused = false;

  constructor(cluster: ClusterFixture, prefix: string, cursor?: string) {
    const filter = { kind: FilterKind.prefix, key: utf8Encode(prefix) };
    this.stream = new WatchStream(cluster.core, { filter, cursor }, () => this.drain());
    this.stream.start();
    cluster.until(() => this.stream.startCursor !== undefined || this.stream.failure !== undefined);
  }

  drain(): void {
    while (!this.isPaused) {
      const event = this.stream.take();
      if (event === undefined) return;
      this.events.push(event);
    }
  }
}

/** Increments one counter per shard, so that the events of each key must count from 1. */
class Counters {
  readonly counts = new Map<string, number>();
  readonly #cluster: ClusterFixture;
  #running = 0;
  #isStopped = false;

  constructor(cluster: ClusterFixture) {
    this.#cluster = cluster;
    for (let shard = 0; shard < cluster.shardCount; shard++) {
      this.#running++;
      this.#increment(must(cluster.keys(shard, 1, 'n/')[0], 'a key'));
    }
  }

  /** Stops writing, and checks that the events are exactly the increments. */
  check(events: () => readonly StreamEvent[]): void {
    this.#isStopped = true;
    this.#cluster.until(() => this.#running === 0);
    this.#cluster.run(2_000);
    for (const [key, count] of this.counts) {
      const values = events()
        .filter((event) => utf8Decode(event.key) === key)
        .map(({ value }) => Number(utf8Decode(value)));
      expect(count).toBeGreaterThan(10);
      expect(values).toEqual(Array.from({ length: count }, (_, at) => at + 1));
    }
    expect(this.#cluster.fatal()).toEqual([]);
  }

  #increment(key: string): void {
    this.#cluster.write(Op.increment, key, '1', {}, ({ status }) => {
      expect(status).toBe(Status.ok);
      this.counts.set(key, (this.counts.get(key) ?? 0) + 1);
      if (this.#isStopped) this.#running--;
      else this.#cluster.time.set(20, () => this.#increment(key));
    });
  }
}

function total(cluster: ClusterFixture, name: 'polls' | 'eventsSent' | 'feeds'): number {
  return cluster.stores.reduce((sum, { node }) => sum + (node.stats().watches?.[name] ?? 0), 0);
}

function moveShard(cluster: ClusterFixture, shard: number): void {
  cluster.move(shard, cluster.config.shards[shard]?.owner === 1 ? 2 : 1);
  cluster.run(50);
  cluster.settled();
}

const faults: Record<string, (cluster: ClusterFixture) => void> = {
  'a failover': (cluster) => cluster.leader(1).crash(),
  'a leadership transfer': (cluster) => cluster.lead(1, cluster.leader(1).id === 's1' ? 's2' : 's1'),
  'a restart of all stores': (cluster) => {
    for (const store of cluster.stores) store.crash();
    cluster.run(1_000);
    for (const store of cluster.stores) store.start();
  },
  'a leader that only clients can reach': (cluster) => {
    const { id } = cluster.leader(1);
    const isStore = (name: string): boolean => ALL.some((each) => each === name);
    cluster.delayMs = (from, to) =>
      isStore(from) && isStore(to) && (from === id || to === id) ? 600_000 : 0.3;
    cluster.run(5_000);
  },
  'moves of a shard there and back': (cluster) => {
    moveShard(cluster, 0);
    moveShard(cluster, 0);
  },
  'a move whose source fails at the freeze': (cluster) => {
    afterStep(cluster, MoveStep.freeze, (store) => store.crash());
    moveShard(cluster, 1);
  },
  'the removal of a group': (cluster) => {
    cluster.admin('leave', { requestId: cluster.core.requestId(), plan: false, gids: [2] });
    cluster.until(() => cluster.config.groups.every(({ gid }) => gid !== 2));
  },
};

describe('no gap or duplicate', () => {
  test.each(Object.entries(faults))('across %s', (_, fault) => {
    const cluster = twoGroups();
    const consumer = new Consumer(cluster, 'n/');
    const counters = new Counters(cluster);
    cluster.run(300);
    fault(cluster);
    cluster.run(1_000);
    counters.check(() => consumer.events);
    expect(consumer.stream.failure).toBeUndefined();
  });

  test('when a watch with buffered events is resumed after a move', () => {
    const cluster = twoGroups();
    const first = new Consumer(cluster, 'n/');
    const counters = new Counters(cluster);
    cluster.run(300);
    first.isPaused = true;
    cluster.run(300);
    const cursor = first.events.at(-1)?.cursor();
    first.stream.giveUp('aborted', 'stopped');
    moveShard(cluster, 0);
    const second = new Consumer(cluster, 'n/', cursor);
    counters.check(() => [...first.events, ...second.events]);
  });
});

test.each([
  ['one quorum round after', false],
  ['with a lease no later than', true],
])('an event arrives %s the result of its put, and wakes only its own poll', (_, isLeased) => {
  const cluster = twoGroups(isLeased);
  const [consumer] = ['{a}', '{a}other', 'b'].map((prefix) => new Consumer(cluster, prefix));
  cluster.run(100);
  const replicas = cluster.stores.flatMap(({ node }) => [...node.host.replicas()]);
  const reads = replicas.flatMap(({ machine }) =>
    machine instanceof DataGroup ? vi.spyOn(machine.polls, 'readPositions') : [],
  );
  cluster.put('{a}1', 'v');
  if (!isLeased) cluster.run(1);
  expect(consumer?.events).toHaveLength(1);
  cluster.run(100);
  expect(reads.flatMap(({ mock }) => mock.calls)).toHaveLength(1);
});

test('an idle watch follows a move without waiting for its poll to time out', () => {
  const cluster = twoGroups();
  const consumer = new Consumer(cluster, 'key');
  moveShard(cluster, 0);
  cluster.put(must(cluster.keys(0, 1)[0], 'a key'), 'v');
  expect(cluster.until(() => consumer.events.length === 1)).toBeLessThan(100);
  // A poll and a heartbeat in each group.
  expect(total(cluster, 'polls')).toBeLessThanOrEqual(4);
});

test('a slow consumer is sent no more than its buffer, and later receives everything', () => {
  const cluster = twoGroups();
  const consumer = new Consumer(cluster, '{a}');
  consumer.isPaused = true;
  for (let at = 0; at < 40; at++) cluster.put(`{a}${at}`, 'x'.repeat(100_000));
  cluster.run(20_000);
  // A poll that only keeps the feed in use, and its heartbeat.
  expect([total(cluster, 'polls'), total(cluster, 'eventsSent')]).toEqual([2, 11]);
  consumer.isPaused = false;
  consumer.drain();
  cluster.run(100);
  expect(consumer.events.map(({ key }) => utf8Decode(key))).toEqual(
    Array.from({ length: 40 }, (_, at) => `{a}${at}`),
  );
});

test('a consumer that falls behind the history takes its buffered events and then fails', () => {
  const cluster = twoGroups();
  const consumer = new Consumer(cluster, '{a}');
  cluster.policy({ watchRetentionBytes: 2.5 * limits.valueBytes });
  cluster.run(1_100);
  consumer.isPaused = true;
  for (let at = 0; at < 4; at++) cluster.put('{a}', 'x'.repeat(limits.valueBytes));
  consumer.isPaused = false;
  consumer.drain();
  cluster.run(100);
  expect([consumer.events.length, consumer.stream.failure?.code]).toEqual([1, 'cursor-expired']);
  const resumed = new Consumer(cluster, '{a}', consumer.events[0]?.cursor());
  expect([resumed.stream.startCursor, resumed.stream.failure?.code]).toEqual([undefined, 'cursor-expired']);
});

test('groups quiesce between polls, however many watches started at different times', () => {
  const cluster = twoGroups();
  const consumers = Array.from({ length: 10 }, (_, at) => {
    cluster.run(1_000);
    return new Consumer(cluster, `${at}/`);
  });
  let quiesced = 0;
  for (let sample = 0; sample < 300; sample++) {
    cluster.run(100);
    if (cluster.stores.every(({ node }) => node.host.replica(1)?.quiet.isQuiesced)) quiesced++;
    for (const { stream } of consumers)
      expect(cluster.time.monoMs() - stream.confirmedAtMs).toBeLessThan(10_200);
  }
  expect(quiesced).toBeGreaterThan(100);
  expect(total(cluster, 'polls')).toBe(20 + 2);
  cluster.dismissClient();
  expect(consumers.map(({ stream }) => stream.failure?.code)).toEqual(Array(10).fill('closed'));
  cluster.run(10_100);
  expect(total(cluster, 'polls')).toBe(0);
});

test('a running watch renews its feed, and the cursor of an ended one expires', () => {
  const cluster = new ClusterFixture({ count: 1, shardCount: 4 }).serving();
  const [running, ended] = [new Consumer(cluster, '{a}1'), new Consumer(cluster, '{a}2')];
  ended.stream.giveUp('aborted', 'stopped');
  // Log time advances by the life of a feed, in two steps. The first includes a renewal.
  cluster.run(FEED_RENEWAL_MS);
  for (const store of cluster.stores) store.wallOffsetMs += defaultWatchPolicy.retentionMs + 100_000;
  cluster.run(2_000);
  cluster.until(() => total(cluster, 'feeds') === 1);
  expect(new Consumer(cluster, '{a}2', ended.stream.startCursor).stream.failure?.code).toBe('cursor-expired');
  cluster.put('{a}1', 'v');
  expect(running.events).toHaveLength(1);
});
