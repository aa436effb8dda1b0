import { Prng } from '@flotilla/base';
import { limits } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { balanceLoads, loadLimits } from './load-planner.ts';
import { decodeLoads, encodeLoads, LOAD_MAX, loadOf } from './loads.ts';

interface Placed {
  readonly gid: number;
  readonly load: number;
  readonly mayMove?: boolean;
}

/** Balances the load, checks the general invariants and returns the result. */
function balance(shards: readonly Placed[], groups: readonly number[], format = 5) {
  const homes = shards.map((shard) => shard.gid);
  const loads = shards.map((shard) => shard.load);
  const mayMove = shards.map((shard) => shard.mayMove ?? true);
  const moved = balanceLoads({ homes, loads, mayMove, groups, format });
  expect(moved.size).toBeLessThanOrEqual(loadLimits.movesMax);
  const after = homes.map((home, shard) => moved.get(shard) ?? home);
  for (const [shard, gid] of moved) {
    expect(mayMove[shard]).toBe(true);
    expect(gid).not.toBe(homes[shard]);
    expect(groups).toContain(gid);
  }
  const counts = (of: readonly number[]) =>
    groups.map((gid) => of.filter((home) => home === gid).length).sort((left, right) => left - right);
  expect(counts(after)).toEqual(counts(homes));
  const groupLoads = (of: readonly number[]): readonly number[] =>
    groups.map((gid) => loads.reduce((sum, load, shard) => sum + (of[shard] === gid ? load : 0), 0));
  expect(Math.max(...groupLoads(after))).toBeLessThanOrEqual(Math.max(...groupLoads(homes)));
  return { moved, after, before: groupLoads(homes), bears: groupLoads(after) };
}

function mean(loads: readonly number[]): number {
  return loads.reduce((sum, load) => sum + load, 0) / loads.length;
}

function placed(byGroup: Readonly<Record<number, readonly number[]>>): readonly Placed[] {
  return Object.entries(byGroup).flatMap(([gid, loads]) => loads.map((load) => ({ gid: Number(gid), load })));
}

test('balancing starts only above 1.25 times the mean', () => {
  const rest = [1000, 1000, 1000, 1000];
  // 5,000 is exactly 1.25 times the mean of 4,000.
  expect(
    balance(
      placed({ 1: [2000, 1000, 1000, 1000], 2: [500, 1000, 1000, 1000], 3: [500, ...rest.slice(1)] }),
      [1, 2, 3],
    ).moved.size,
  ).toBe(0);
  const above = balance(
    placed({ 1: [2001, 1000, 1000, 1000], 2: [500, 1000, 1000, 1000], 3: [500, ...rest.slice(1)] }),
    [1, 2, 3],
  );
  expect(above.moved.size).toBeGreaterThan(0);
  expect(Math.max(...above.bears)).toBeLessThan(5001);
});

test('four hot shards of one group are spread over four groups by swapping them with cold ones', () => {
  const cold = [1, 2, 3, 4];
  const { after, moved } = balance(
    placed({ 1: [1000, 1000, 1000, 1000], 2: cold, 3: cold, 4: cold }),
    [1, 2, 3, 4],
  );
  expect(moved.size).toBe(6);
  expect(new Set(after.slice(0, 4))).toEqual(new Set([1, 2, 3, 4]));
});

test('hot shards are spread evenly since format 5, and as released before', () => {
  const idle = new Array<number>(6).fill(0);
  const shards = placed({ 1: new Array<number>(6).fill(100), 2: idle, 3: idle });
  expect(balance(shards, [1, 2, 3], 4).bears).toEqual([200, 300, 100]);
  expect(balance(shards, [1, 2, 3], 5).bears).toEqual([200, 200, 200]);
});

test('a group with an extra shard moves it without a swap', () => {
  const { moved } = balance(placed({ 1: [500, 500, 500], 2: [100, 100] }), [1, 2]);
  expect([...moved.values()]).toEqual([2]);
});

test('a group dominated by one hot shard is excluded, and the others are balanced', () => {
  const { after, moved } = balance(placed({ 1: [10_000, 0], 2: [1000, 1000], 3: [0, 0] }), [1, 2, 3]);
  expect(after[0]).toBe(1);
  expect(moved.size).toBe(2);
  expect(new Set(after.slice(2, 4))).toEqual(new Set([2, 3]));
});

test('excluding a group restores the start threshold for the others', () => {
  const { moved } = balance(placed({ 1: [10_000, 500], 2: [600, 600], 3: [0, 400] }), [1, 2, 3]);
  // Only the swap that relieves group 1: 1,200 and 900 are within 1.25 times their mean.
  expect([...moved]).toEqual([
    [1, 3],
    [4, 1],
  ]);
});

test('one call excludes at most 64 groups', () => {
  const max = loadLimits.excludedMax;
  const around = (hotGroups: number) => {
    const groups = Array.from({ length: hotGroups + 33 }, (_, at) => at + 1);
    const loads = groups.map((gid): [number, readonly number[]] => {
      if (gid <= hotGroups) return [gid, [10_000, 0]];
      return [gid, gid === hotGroups + 1 ? [1000, 1000] : [0, 0]];
    });
    return balance(placed(Object.fromEntries(loads)), groups).moved.size;
  };
  expect([around(max), around(max + 1)]).toEqual([2, 0]);
});

test('a step that removes less than a hundredth of the excess load is skipped', () => {
  expect(balance(placed({ 1: [10_000, 40], 2: [0, 1], 3: [0, 1] }), [1, 2, 3]).moved.size).toBe(0);
});

test.each([
  { groupCount: 4, hot: 2000, percent: 5, isPinned: false },
  { groupCount: 4, hot: 2000, percent: 20, isPinned: false },
  { groupCount: 2, hot: 5000, percent: 20, isPinned: false },
  { groupCount: 4, hot: 2000, percent: 20, isPinned: true },
])('noise next to one hot shard causes no moves: %o', ({ groupCount, hot, percent, isPinned }) => {
  const random = new Prng(23);
  const groups = Array.from({ length: groupCount }, (_, at) => at + 1);
  for (let run = 0; run < 120; run++) {
    const shards = Array.from({ length: 64 }, (_, at) => ({
      gid: (at % groupCount) + 1,
      load: ((at === 0 ? hot : 100) / 100) * (100 - percent + random.below(2 * percent + 1)),
      mayMove: at > 0 || !isPinned,
    }));
    expect(balance(shards, groups).moved.size).toBe(0);
  }
});

test('small steps are taken when they swap with idle shards or all shards of a group are busier', () => {
  const all = (load: number): number[] => new Array<number>(31).fill(load);
  const hot = { gid: 1, load: 5000, mayMove: false };
  expect(balance([hot, ...placed({ 1: all(100), 2: [0, ...all(0)] })], [1, 2]).moved.size).toBe(16);
  expect(balance(placed({ 1: all(150), 2: all(80) }), [1, 2]).moved.size).toBe(16);
});

test('rounding differences of one per shard cause no moves', () => {
  const rates = [0.51, 0.49].map((work) => new Array(32).fill({ work, bytes: 0 }));
  const [one = [], two = []] = rates.map((loads) => decodeLoads(encodeLoads(loads)).map(loadOf));
  expect(balance(placed({ 1: one, 2: two, 3: two }), [1, 2, 3]).moved.size).toBe(0);
  expect(balance(placed({ 1: [1, 1], 2: [0, 0] }), [1, 2]).moved.size).toBe(0);
  expect(balance(placed({ 1: [2, 1], 2: [0, 0] }), [1, 2]).moved.size).toBe(2);
});

test('immovable shards do not move', () => {
  const shards = placed({ 1: [1000, 1000], 2: [0, 0] });
  expect(balance(shards, [1, 2]).moved.size).toBe(2);
  expect(
    balance(
      shards.map((shard) => ({ ...shard, mayMove: shard.gid === 2 })),
      [1, 2],
    ).moved.size,
  ).toBe(0);
});

test('a swap that would exceed the move limit is skipped', () => {
  const { moved } = balance(
    placed({ 1: new Array<number>(65).fill(20), 2: new Array<number>(64).fill(10) }),
    [1, 2],
  );
  // One move, and as many swaps as fit.
  expect(moved.size).toBe(loadLimits.movesMax - 1);
});

test('one call moves at most 16 shards, and repeated calls converge', () => {
  const shards = placed({ 1: new Array<number>(64).fill(20), 2: new Array<number>(64).fill(10) });
  let now = shards;
  let calls = 0;
  for (;;) {
    const { after, moved } = balance(now, [1, 2]);
    if (moved.size === 0) break;
    if (calls === 0) expect(moved.size).toBe(loadLimits.movesMax);
    now = now.map((shard, at) => ({ ...shard, gid: after[at] as number }));
    expect(++calls).toBeLessThan(10);
  }
  const { before } = balance(now, [1, 2]);
  expect(Math.max(...before)).toBeLessThanOrEqual(1.25 * mean(before));
});

test('with random loads, balancing preserves counts, never raises the maximum and separates hot shards', () => {
  const random = new Prng(21);
  for (let run = 0; run < 300; run++) {
    const groups = Array.from({ length: 2 + random.below(5) }, (_, at) => at + 1);
    const shards = Array.from({ length: groups.length * (1 + random.below(6)) }, (_, at) => ({
      gid: groups[at % groups.length] as number,
      load: random.chance(0.2) ? 500 + random.below(500) : random.below(20),
    }));
    const { after, bears: groupLoads, before, moved } = balance(shards, groups);
    if (Math.max(...before) <= 1.25 * mean(before)) expect(moved.size).toBe(0);
    if (moved.size === 0 || moved.size >= loadLimits.movesMax - 1) continue;
    const hot = groups.map(
      (gid) => shards.filter((shard, at) => after[at] === gid && shard.load >= 500).length,
    );
    const isBalanced = Math.max(...groupLoads) <= 1.25 * mean(groupLoads);
    if (!isBalanced) expect(Math.max(...hot) > 1 && Math.min(...hot) === 0).toBe(false);
  }
});

test('the result does not depend on the order of groups', () => {
  const random = new Prng(22);
  for (let run = 0; run < 50; run++) {
    const groups = [1, 2, 3, 4];
    const homes = Array.from({ length: 40 }, (_, at) => groups[at % 4] as number);
    const input = { homes, loads: homes.map(() => random.below(1000)), mayMove: homes.map(() => true) };
    const one = balanceLoads({ ...input, groups, format: 5 });
    expect([...balanceLoads({ ...input, groups: [...groups].reverse(), format: 5 })]).toEqual([...one]);
  }
});

test('the largest cluster with nearly equal maximum loads needs no moves', () => {
  const groups = Array.from({ length: 64 }, (_, at) => at + 1);
  const shards = Array.from({ length: limits.shardCountMax }, (_, at) => ({
    gid: (at % 64) + 1,
    load: at % 64 === 0 ? LOAD_MAX : LOAD_MAX - 1,
  }));
  expect(balance(shards, groups).moved.size).toBe(0);
});

test('loads are encoded as integers clamped to their fields', () => {
  const loads = [
    { work: 1.6, bytes: 2 ** 40 + 0.4 },
    { work: -3, bytes: Number.NaN },
    { work: 2 ** 33, bytes: 2 ** 60 },
  ];
  const column = encodeLoads(loads);
  expect(column).toHaveLength(36);
  expect(decodeLoads(column)).toEqual([
    { work: 2, bytes: 2 ** 40 },
    { work: 0, bytes: 0 },
    { work: 2 ** 32 - 1, bytes: Number.MAX_SAFE_INTEGER },
  ]);
  expect(() => decodeLoads(column.subarray(1))).toThrow('invalid shard loads');
  expect(() => decodeLoads(new Uint8Array(12).fill(0xff))).toThrow();
  const most = new Uint8Array(12 * limits.shardCountMax);
  expect(decodeLoads(most)).toHaveLength(limits.shardCountMax);
  expect(() => decodeLoads(new Uint8Array(most.length + 12))).toThrow('invalid shard loads');
});

test('one GiB counts as 1,024 operations per second', () => {
  const none = { work: 0, bytes: 0 };
  expect(loadOf({ ...none, work: 1024 })).toBe(1024);
  expect(loadOf({ ...none, bytes: 2 ** 30 })).toBe(1024);
  expect(loadOf({ ...none, bytes: 2 ** 20 - 1 })).toBe(0);
  expect(loadOf({ work: LOAD_MAX, bytes: 2 ** 20 })).toBe(LOAD_MAX);
});

test.each([
  [4, 4],
  [5, 6],
])('format %i takes shard %i in exchange for a hot one', (format, taken) => {
  const homes = [1, 1, 1, 1, 2, 2, 2, 2];
  const loads = [1000, 1000, 407, 0, 0, 400, 5, 2];
  const sizes = [1, 1, 1, 1, 50_000, 1, 10, 20];
  const mayMove = homes.map(() => true);
  const moved = balanceLoads({ homes, loads, sizes, mayMove, groups: [1, 2], format });
  expect([...moved.keys()]).toEqual([0, taken]);
});
