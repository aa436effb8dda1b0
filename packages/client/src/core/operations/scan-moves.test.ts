import { Prng, utf8Decode, utf8Encode } from '@flotilla/base';
import { expect, test } from 'vitest';
import { Harness } from '../../testing/harness.ts';
import { DeleteRange } from './delete-range.ts';
import type { GetMany } from './get-many.ts';
import { boundedRange, prefixRange } from './range.ts';

// Multi-shard calls during moves either complete without gaps or duplicates, or fail with a retryable error.

const keysOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `user:${10_000 + at}`);

/** All records of the cluster, in key order. */
const stored = (harness: Harness): string[] =>
  harness.cluster.shards.flatMap((shard) => shard.sorted().map(({ key }) => utf8Decode(key))).sort();

/** Moves the shard to the other group, keeping it frozen for `frozenMs`. */
function moveAway(harness: Harness, number: number, frozenMs: number): void {
  const shard = harness.cluster.shard(number);
  if (shard.move !== undefined) return;
  shard.beginMove(7, 3 - shard.owner);
  shard.freeze();
  harness.time.set(frozenMs, () => shard.activate());
}

test('a shard that freezes during a page request is read at its new group, in both directions', () => {
  for (const reverse of [false, true]) {
    const harness = new Harness({ shards: 4 }).warm();
    const keys = keysOf(5000);
    harness.fill(keys);
    let frames = 0;
    for (const store of harness.cluster.stores.values()) {
      store.script = () => {
        frames++;
        if (frames % 3 === 1) moveAway(harness, frames % 4, 80);
        return 'serve';
      };
    }
    const got = harness.drain(harness.cursor(boundedRange(), { reverse }));
    expect(got).toEqual(reverse ? [...keys].reverse() : keys);
    expect(harness.cluster.shards.some((shard) => shard.epoch > 2)).toBe(true);
  }
});

test('a page request waits for a frozen shard until its deadline', () => {
  const harness = new Harness({ shards: 4 }).warm();
  const keys = keysOf(2000);
  harness.fill(keys);
  moveAway(harness, 2, 6000);
  expect(harness.drain(harness.cursor(boundedRange(), { timeoutMs: 8000 }))).toEqual(keys);

  moveAway(harness, 2, 6000);
  const cursor = harness.cursor(boundedRange(), { timeoutMs: 2000 });
  expect(harness.drain(cursor)).toEqual([]);
  expect(cursor.failure).toMatchObject({ code: 'deadline', retry: 'backoff', outcome: 'not-applied' });
  expect(cursor.failure?.message).toContain('not yet active at its new group');
});

test('a scan interrupted by a freeze returns a prefix, then a retryable failure', () => {
  const harness = new Harness({ shards: 2 }).warm();
  const keys = keysOf(4000);
  harness.fill(keys);
  const cursor = harness.cursor(boundedRange(), { timeoutMs: 500 });
  let count = 0;
  const got = harness.drain(cursor, () => {
    count++;
    if (count === 700) moveAway(harness, 0, 5000);
  });
  expect(got.length).toBeGreaterThanOrEqual(700);
  expect(got).toEqual(keys.slice(0, got.length));
  expect(cursor.failure?.retry).toBe('backoff');
});

test('random scans over shards that freeze and move agree with a model', () => {
  const random = new Prng(5);
  for (let round = 0; round < 12; round++) {
    const harness = new Harness({ shards: 1 + random.below(8) }).warm();
    const keys = keysOf(random.below(3000));
    harness.fill(keys);
    const reverse = random.below(2) === 1;
    const limit = random.below(2) === 1 ? 1 + random.below(2000) : Number.POSITIVE_INFINITY;
    const disturb = (): void => {
      moveAway(harness, random.below(harness.cluster.shards.length), random.below(120));
      if (random.below(4) === 0) harness.cluster.pushConfig();
    };
    for (const store of harness.cluster.stores.values()) {
      store.script = () => {
        if (random.below(3) === 0) disturb();
        return random.below(20) === 0 ? 'break' : 'serve';
      };
    }
    const model = reverse ? [...keys].reverse() : keys;
    const got = harness.drain(harness.cursor(boundedRange(), { reverse, limit }));
    expect(got).toEqual(model.slice(0, limit));
  }
});

test('getMany reads keys while their shards freeze and move', () => {
  const harness = new Harness({ shards: 8 }).warm();
  const keys = keysOf(500);
  harness.fill(keys);
  for (const shard of [0, 3, 5]) moveAway(harness, shard, 40 * shard + 10);
  const values = (all: GetMany): string[] =>
    all.results.map((result) =>
      result !== undefined && 'value' in result ? utf8Decode(result.value) : 'none',
    );
  const all = harness.getMany([...keys, 'absent']);
  harness.time.advance(400);
  expect(all.failure).toBeUndefined();
  expect(values(all)).toEqual([...keys.map(() => 'v'), 'none']);

  moveAway(harness, 1, 60_000);
  const late = harness.getMany(keys);
  harness.time.advance(11_000);
  expect(late.failure).toMatchObject({ code: 'deadline', retry: 'backoff' });
});

function deleteUsers(harness: Harness): DeleteRange {
  const all = new DeleteRange(harness.core, prefixRange(utf8Encode('user:')), undefined, () => {});
  all.start();
  return all;
}

test('a range delete resumes at the new group after the last deleted key', () => {
  const harness = new Harness({ shards: 2 }).warm();
  harness.fill([...keysOf(6000), 'a', 'z']);
  let frames = 0;
  for (const store of harness.cluster.stores.values()) {
    store.script = () => {
      frames++;
      if (frames % 3 === 0) moveAway(harness, frames % 2, 50);
      return 'serve';
    };
  }
  const all = deleteUsers(harness);
  harness.time.advance(5000);
  expect(all.failure).toBeUndefined();
  expect(all.deleted).toBe(6000);
  expect(stored(harness)).toEqual(['a', 'z']);
  // No shard restarted: each needs one step per 1,000 keys.
  const steps = harness.cluster.shards.map((shard) => shard.executed.length);
  expect(steps.reduce((sum, count) => sum + count, 0)).toBeLessThanOrEqual(8);
});

test('a range delete step whose reply was lost before a move is counted once', () => {
  for (let round = 0; round < 4; round++) {
    const random = new Prng(300 + round);
    const harness = new Harness({ shards: 4, timeoutMs: 30_000 }).warm();
    harness.fill([...keysOf(6500), 'a', 'z']);
    for (const store of harness.cluster.stores.values()) {
      store.script = () => {
        if (random.below(4) > 0) return 'serve';
        const shard = random.below(4);
        // The reply is lost, and the shard moves before the client retries.
        harness.time.set(1, () => moveAway(harness, shard, random.below(100)));
        return 'serve-then-break';
      };
    }
    const all = deleteUsers(harness);
    harness.time.advance(30_000);
    expect(all.failure).toBeUndefined();
    expect(all.deleted).toBe(6500);
    expect(stored(harness)).toEqual(['a', 'z']);
    expect(harness.duplicates()).toEqual([]);
  }
});
