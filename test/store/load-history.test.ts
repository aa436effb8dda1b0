import { HOUR_MS, must, utf8Encode, Xxh64 } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { decodeLoadHistory, parseAdminResult, shardOf } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { Bench } from './bench.ts';

const SHARDS = 4;
const NAMES = Array.from({ length: 64 }, (_, at) => `k${at}`);

function admin(bench: Bench, method: string, params: object): ControlValue {
  const slot = bench.client().admin(method, { requestId: method, ...params });
  bench.until(() => slot.value !== undefined);
  if (slot.value?.ok !== true) throw new Error(JSON.stringify(slot.value));
  return slot.value.result;
}

function twoGroups(): Bench {
  const bench = new Bench({ shardCount: SHARDS }).serving();
  admin(bench, 'join', { groups: [{ gid: 2, stores: ['s2', 's3'] }] });
  bench.run(5_000);
  return bench;
}

/** Writes to both shards of group 1. */
function load(bench: Bench, seconds: number): void {
  const leader = bench.leader(1);
  const keys = NAMES.filter(
    (key) => leader.node.config.shards[shardOf(utf8Encode(key), SHARDS, new Xxh64())]?.owner === 1,
  );
  const writer = bench.client(leader);
  for (let at = 0; at < seconds; at += 5) {
    writer.put(keys, SHARDS);
    bench.run(5_000);
  }
}

/** Shortens each hour to a minute by stepping the clocks. */
function threeHours(bench: Bench, during: (seconds: number) => void, leaders = ['s3', 's1', 's2']): void {
  for (let hour = 0; hour < 3; hour++) {
    during(60);
    for (const store of bench.stores) store.wallOffsetMs += HOUR_MS;
    bench.run(6_000);
    // A clock step moves leaders. Keep them apart, so that a spike has to reach the controller in a report.
    for (const [gid, store] of leaders.entries()) admin(bench, 'transferLeader', { gid, store });
  }
}

const configNumber = (bench: Bench): number => bench.leader(0).node.config.number;

test('a spike moves no shard, but the same load does once it has lasted', () => {
  const bench = twoGroups();
  admin(bench, 'policy', { auto: true });
  const before = configNumber(bench);
  threeHours(bench, (seconds) => bench.run(seconds * 1_000));
  load(bench, 120);
  expect(admin(bench, 'rebalance', { plan: true })).toMatchObject({ changed: true });
  expect(bench.leader(0).events).toContainEqual(expect.stringMatching(/^rebalance-deferred .*"s1"/));
  bench.run(240_000);
  load(bench, 14 * 60);
  expect(configNumber(bench)).toBe(before);
  load(bench, 120);
  expect(configNumber(bench)).toBeGreaterThan(before);
});

test('the end of a spike moves no shard when its store leads several groups', () => {
  const gids = [1, 2, 3, 4, 5, 6];
  const shardCount = 2 * gids.length;
  const bench = new Bench({ shardCount }).serving();
  admin(bench, 'join', { groups: gids.slice(1).map((gid) => ({ gid, stores: ['s1'] })) });
  bench.run(10_000);
  const leader = bench.store('s1');
  const keyOf = (shard: number): string =>
    must(
      NAMES.find((key) => shardOf(utf8Encode(key), shardCount, new Xxh64()) === shard),
      'a key',
    );
  const read = (seconds: number, rate: number, firstGroupRate = rate): void => {
    const reader = bench.client(leader);
    for (let second = 0; second < seconds; second++) {
      for (const [shard, { owner: gid, epoch }] of leader.node.config.shards.entries()) {
        for (let left = gid === 1 ? firstGroupRate : rate; left > 0; left--)
          reader.get(keyOf(shard), shardCount, { gid, epoch });
      }
      bench.run(1_000);
    }
  };
  threeHours(bench, (seconds) => read(seconds, 5), ['s3', 's1']);
  admin(bench, 'policy', { auto: true });
  const before = configNumber(bench);
  read(40, 4, 40);
  expect(bench.leader(0).events).toContainEqual(expect.stringMatching(/^rebalance-deferred/));
  read(300, 4);
  expect(configNumber(bench)).toBe(before);
});

test('load that was forecast is balanced at once, and its history outlasts a change of leader', () => {
  const bench = twoGroups();
  threeHours(bench, (seconds) => load(bench, seconds));
  admin(bench, 'policy', { auto: true });
  const before = configNumber(bench);
  load(bench, 40);
  expect(configNumber(bench)).toBeGreaterThan(before);

  admin(bench, 'transferLeader', { gid: 1, store: 's2' });
  const busyHours = (store: string): boolean[] => {
    const { history } = parseAdminResult('loadHistory', admin(bench, 'loadHistory', { store }));
    return decodeLoadHistory(history).samples.map(({ work }) => work > 1);
  };
  expect(busyHours('s1')).toEqual([true, true, true]);
  expect(busyHours('s3')).toEqual([false, false, false]);
});
