import type { Host } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';
import { SERVED_FORMAT } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { LoadMeter } from './load-meter.ts';

/** A replica whose counters the test controls. */
class FakeReplica {
  readonly group = { gid: 1 };
  isServing = true;
  applyMs = 0;
  epoch = 1;
  counts = new Map<number, { operations: number; bytes: number }>();
  machine = this.fresh();

  /** Returns a new state machine with its counters at zero. */
  fresh(): DataGroup {
    const loads = (): object[] =>
      [...this.counts].map(([shard, counts]) => ({ shard, epoch: this.epoch, ...counts }));
    this.counts = new Map();
    return Object.assign(Object.create(DataGroup.prototype, { format: { value: SERVED_FORMAT } }), {
      loads,
      shard: () => ({ epoch: this.epoch }),
    });
  }
}

function meterOf(...replicas: FakeReplica[]) {
  let now = 0;
  const meter = new LoadMeter({ replicas: () => replicas } as unknown as Host, () => now);
  return {
    /** Advances time, calling `work` once per second. */
    run(seconds: number, work: () => void = () => {}): void {
      for (let second = 0; second < seconds; second++) {
        now += 1_000;
        work();
        meter.tick();
      }
    },
    busiest: () => meter.busiest(1),
    rate: (replica: FakeReplica, shard: number) => meter.rate(replica as never, shard),
  };
}

function count(replica: FakeReplica, shard: number, operations: number, bytesOfEach = 0): void {
  const before = replica.counts.get(shard) ?? { operations: 0, bytes: 0 };
  replica.counts.set(shard, {
    operations: before.operations + operations,
    bytes: before.bytes + operations * bytesOfEach,
  });
}

test('measures work per second and apportions apply time by it', () => {
  const replica = new FakeReplica();
  const meter = meterOf(replica);
  const work = (): void => {
    count(replica, 1, 300);
    count(replica, 2, 100);
    count(replica, 3, 0);
    replica.applyMs += 8;
  };
  meter.run(9, work);
  expect(meter.rate(replica, 1)).toBeUndefined();
  meter.run(1, work);
  expect(meter.rate(replica, 1)).toEqual({ work: 300, operations: 300, cpuMs: 6 });
  expect(meter.rate(replica, 2)).toEqual({ work: 100, operations: 100, cpuMs: 2 });
  expect(meter.rate(replica, 3)).toEqual({ work: 0, operations: 0, cpuMs: 0 });
});

test('the lower half of a split does not report the rate of the whole shard', () => {
  const replica = new FakeReplica();
  const meter = meterOf(replica);
  meter.run(10, () => count(replica, 1, 300));
  replica.epoch++;
  expect(meter.rate(replica, 1)).toBeUndefined();
  meter.run(10, () => count(replica, 1, 150));
  expect(meter.rate(replica, 1)?.work).toBe(150);
});

test('large values and long scans are more work than as many small reads', () => {
  const replica = new FakeReplica();
  const meter = meterOf(replica);
  meter.run(10, () => {
    count(replica, 1, 100, 8);
    count(replica, 2, 100, 65_536);
    replica.applyMs += 18;
  });
  const [small, large] = [meter.rate(replica, 1), meter.rate(replica, 2)];
  expect([small?.operations, large?.operations]).toEqual([100, 100]);
  expect(large?.work).toBe(1_700);
  expect(large?.cpuMs).toBeGreaterThan(16 * (small?.cpuMs ?? 0));
});

test('the average reflects about two thirds of a change after 30 s', () => {
  const replica = new FakeReplica();
  const meter = meterOf(replica);
  meter.run(10, () => count(replica, 1, 100));
  meter.run(30, () => count(replica, 1, 1_100));
  const { work = 0, operations } = meter.rate(replica, 1) ?? {};
  expect(work).toBeGreaterThan(700);
  expect(work).toBeLessThan(760);
  expect(operations).toBe(1_100);
  meter.run(300);
  expect(meter.rate(replica, 1)?.work).toBeLessThan(1);
});

test('has no rate for a new leader or a replaced state machine', () => {
  const replica = new FakeReplica();
  const meter = meterOf(replica);
  const work = (): void => count(replica, 1, 100);
  meter.run(20, work);
  replica.isServing = false;
  meter.run(5, work);
  expect(meter.rate(replica, 1)).toBeUndefined();
  replica.isServing = true;
  meter.run(5, work);
  expect(meter.rate(replica, 1)).toBeUndefined();
  meter.run(5, work);
  expect(meter.rate(replica, 1)?.work).toBe(100);
  replica.machine = replica.fresh();
  meter.run(5, work);
  expect(meter.rate(replica, 1)).toBeUndefined();
  meter.run(5, work);
  expect(meter.rate(replica, 1)?.work).toBe(100);
});

test('measures an arriving or returning shard from its first full period', () => {
  const replica = new FakeReplica();
  const meter = meterOf(replica);
  meter.run(14);
  for (const operations of [1_000, 3_000]) {
    const work = (): void => count(replica, 1, operations);
    meter.run(1, work);
    expect(meter.rate(replica, 1)).toBeUndefined();
    meter.run(9, work);
    expect(meter.rate(replica, 1)?.work).toBe(operations);
    replica.epoch += 2;
  }
});

test('a group without shards is no longer listed as busy', () => {
  const replica = new FakeReplica();
  const meter = meterOf(replica);
  meter.run(10, () => count(replica, 0, 100));
  expect(meter.busiest()).toEqual([{ gid: 1, operations: 100 }]);
  replica.counts.clear();
  meter.run(5);
  expect(meter.busiest()).toEqual([]);
});
