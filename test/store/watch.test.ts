import { must, utf8Decode, utf8Encode } from '@flotilla/base';
import { type StreamEvent, WatchStream } from '@flotilla/client/core';
import { DataGroup } from '@flotilla/kv';
import { FilterKind, limits, MoveStep, Op, Status } from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import { MoveBench } from './moves-bench.ts';

// These tests run whole clusters, which is slow on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

const ALL = ['s1', 's2', 's3'] as const;

function twoGroups(): MoveBench {
  const bench = MoveBench.with({ count: 3, shardCount: 4 });
  bench.join([1, ...ALL], [2, ...ALL]);
  bench.settled();
  return bench;
}

/** Takes the events of a watch as they arrive, unless it is paused. */
class Consumer {
  readonly stream: WatchStream;
  readonly events: StreamEvent[] = [];
  isPaused = false;

  constructor(bench: MoveBench, prefix: string, cursor?: string) {
    const filter = { kind: FilterKind.prefix, key: utf8Encode(prefix) };
    this.stream = new WatchStream(bench.core, { filter, cursor }, () => this.drain());
    this.stream.start();
    bench.until(() => this.stream.startCursor !== undefined || this.stream.failure !== undefined);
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
  readonly #bench: MoveBench;
  #running = 0;
  #isStopped = false;

  constructor(bench: MoveBench) {
    this.#bench = bench;
    for (let shard = 0; shard < bench.shardCount; shard++) {
      this.#running++;
      this.#increment(must(bench.keys(shard, 1, 'n/')[0], 'a key'));
    }
  }

  /** Stops writing, and checks that the events are exactly the increments. */
  check(events: () => readonly StreamEvent[]): void {
    this.#isStopped = true;
    this.#bench.until(() => this.#running === 0);
    this.#bench.run(2_000);
    for (const [key, count] of this.counts) {
      const values = events()
        .filter((event) => utf8Decode(event.key) === key)
        .map(({ value }) => Number(utf8Decode(value)));
      expect(count).toBeGreaterThan(10);
      expect(values).toEqual(Array.from({ length: count }, (_, at) => at + 1));
    }
    expect(this.#bench.fatal()).toEqual([]);
  }

  #increment(key: string): void {
    this.#bench.write(Op.increment, key, '1', {}, ({ status }) => {
      expect(status).toBe(Status.ok);
      this.counts.set(key, (this.counts.get(key) ?? 0) + 1);
      if (this.#isStopped) this.#running--;
      else this.#bench.time.set(20, () => this.#increment(key));
    });
  }
}

function total(bench: MoveBench, name: 'polls' | 'eventsSent' | 'feeds'): number {
  return bench.stores.reduce((sum, { node }) => sum + (node.figures().watches?.[name] ?? 0), 0);
}

function moveShard(bench: MoveBench, shard: number): void {
  bench.move(shard, bench.config.shards[shard]?.owner === 1 ? 2 : 1);
  bench.run(50);
  bench.settled();
}

const faults: Record<string, (bench: MoveBench) => void> = {
  'a failover': (bench) => bench.leader(1).crash(),
  'a leadership transfer': (bench) => bench.lead(1, bench.leader(1).id === 's1' ? 's2' : 's1'),
  'a restart of all stores': (bench) => {
    for (const store of bench.stores) store.crash();
    bench.run(1_000);
    for (const store of bench.stores) store.start();
  },
  'a leader that only clients can reach': (bench) => {
    const { id } = bench.leader(1);
    const isStore = (name: string): boolean => ALL.some((each) => each === name);
    bench.delayMs = (from, to) =>
      isStore(from) && isStore(to) && (from === id || to === id) ? 600_000 : 0.3;
    bench.run(5_000);
  },
  'moves of a shard there and back': (bench) => {
    moveShard(bench, 0);
    moveShard(bench, 0);
  },
  'a move whose source fails at the freeze': (bench) => {
    bench.after(MoveStep.freeze, (store) => store.crash());
    moveShard(bench, 1);
  },
  'the removal of a group': (bench) => {
    bench.admin('leave', { requestId: bench.core.requestId(), plan: false, gids: [2] });
    bench.until(() => bench.config.groups.every(({ gid }) => gid !== 2));
  },
};

describe('no gap or duplicate', () => {
  test.each(Object.entries(faults))('across %s', (_, fault) => {
    const bench = twoGroups();
    const consumer = new Consumer(bench, 'n/');
    const counters = new Counters(bench);
    bench.run(300);
    fault(bench);
    bench.run(1_000);
    counters.check(() => consumer.events);
    expect(consumer.stream.failure).toBeUndefined();
  });

  test('when a watch with buffered events is resumed after a move', () => {
    const bench = twoGroups();
    const first = new Consumer(bench, 'n/');
    const counters = new Counters(bench);
    bench.run(300);
    first.isPaused = true;
    bench.run(300);
    const cursor = first.events.at(-1)?.cursor();
    first.stream.giveUp('aborted', 'stopped');
    moveShard(bench, 0);
    const second = new Consumer(bench, 'n/', cursor);
    counters.check(() => [...first.events, ...second.events]);
  });
});

test('an event arrives no later than the result of its put, and wakes only its own poll', () => {
  const bench = twoGroups();
  const [consumer] = ['{a}', '{a}other', 'b'].map((prefix) => new Consumer(bench, prefix));
  bench.run(100);
  const replicas = bench.stores.flatMap(({ node }) => [...node.host.replicas()]);
  const reads = replicas.flatMap(({ machine }) =>
    machine instanceof DataGroup ? vi.spyOn(machine.polls, 'read') : [],
  );
  bench.put('{a}1', 'v');
  expect(consumer?.events).toHaveLength(1);
  bench.run(100);
  expect(reads.flatMap(({ mock }) => mock.calls)).toHaveLength(1);
});

test('an idle watch follows a move without waiting for its poll to time out', () => {
  const bench = twoGroups();
  const consumer = new Consumer(bench, 'key');
  moveShard(bench, 0);
  bench.put(must(bench.keys(0, 1)[0], 'a key'), 'v');
  expect(bench.until(() => consumer.events.length === 1)).toBeLessThan(100);
  expect(total(bench, 'polls')).toBeLessThanOrEqual(2);
});

test('a slow consumer holds no poll at the store, and later receives everything', () => {
  const bench = twoGroups();
  const consumer = new Consumer(bench, '{a}');
  consumer.isPaused = true;
  for (let at = 0; at < 40; at++) bench.put(`{a}${at}`, 'x'.repeat(100_000));
  bench.run(20_000);
  expect([total(bench, 'polls'), total(bench, 'eventsSent')]).toEqual([0, 11]);
  consumer.isPaused = false;
  consumer.drain();
  bench.run(100);
  expect(consumer.events.map(({ key }) => utf8Decode(key))).toEqual(
    Array.from({ length: 40 }, (_, at) => `{a}${at}`),
  );
});

test('a consumer that falls behind the history takes its buffered events and then fails', () => {
  const bench = twoGroups();
  const consumer = new Consumer(bench, '{a}');
  bench.run(100);
  consumer.isPaused = true;
  for (let at = 0; at < 10; at++) bench.put('{a}', 'x'.repeat(limits.valueBytes));
  consumer.isPaused = false;
  consumer.drain();
  bench.run(100);
  expect([consumer.events.length, consumer.stream.failure?.code]).toEqual([1, 'cursor-expired']);
  const resumed = new Consumer(bench, '{a}', consumer.events[0]?.cursor());
  expect([resumed.stream.startCursor, resumed.stream.failure?.code]).toEqual([undefined, 'cursor-expired']);
});

test('groups quiesce between polls, however many watches started at different times', () => {
  const bench = twoGroups();
  const consumers = Array.from({ length: 10 }, (_, at) => {
    bench.run(1_000);
    return new Consumer(bench, `${at}/`);
  });
  let quiesced = 0;
  for (let sample = 0; sample < 300; sample++) {
    bench.run(100);
    if (bench.stores.every(({ node }) => node.host.replica(1)?.quiet.isQuiesced)) quiesced++;
    for (const { stream } of consumers)
      expect(bench.time.monoMs() - stream.confirmedAtMs).toBeLessThan(10_200);
  }
  expect(quiesced).toBeGreaterThan(100);
  expect(total(bench, 'polls')).toBe(20);
  bench.dismissClient();
  expect(consumers.map(({ stream }) => stream.failure?.code)).toEqual(Array(10).fill('closed'));
  bench.run(10_100);
  expect(total(bench, 'polls')).toBe(0);
});

test('a running watch renews its feed, and the cursor of an ended one expires', () => {
  const bench = twoGroups();
  const [running, ended] = [new Consumer(bench, '{a}1'), new Consumer(bench, '{a}2')];
  ended.stream.giveUp('aborted', 'stopped');
  // Log time advances by an hour, in two steps with a renewal between them.
  for (const ms of [300_000, 2_000]) {
    for (const store of bench.stores) store.wallOffsetMs += 1_900_000;
    bench.run(ms);
  }
  bench.until(() => total(bench, 'feeds') === 1);
  expect(new Consumer(bench, '{a}2', ended.stream.startCursor).stream.failure?.code).toBe('cursor-expired');
  bench.put('{a}1', 'v');
  expect(running.events).toHaveLength(1);
});

test('a watch needs a finalized upgrade', () => {
  const bench = new MoveBench({ shardCount: 4 });
  for (const store of bench.stores) store.formatMax = 1;
  bench.serving();
  expect(new Consumer(bench, 'a').stream.failure).toMatchObject({
    code: 'unsupported',
    message: expect.stringContaining('flotilla upgrade finalize'),
  });
});
