import { Prng } from '@flotilla/base';
import type { StateSnapshot } from '@flotilla/ports';
import { expect, test } from 'vitest';
import { seedsOf } from '../../../../test/support/seeds.ts';
import { bytes, LsmRig, recordsOf, textOf, tinyTuning } from './test-harness.ts';

// Every operation, with snapshots, merges, disk faults and power failures, against a plain map.

type Model = ReadonlyMap<string, string>;

const seeds = seedsOf('state-engine');
/** Holds the number of the transaction, and sorts after all other keys. */
const COMMIT = '\xff\xff';

const sorted = (model: Model) => [...model].sort(([left], [right]) => (left < right ? -1 : 1));

test.each(seeds)('the store agrees with a map (seed %i)', (seed) => {
  const random = new Prng(seed);
  const rig = new LsmRig(seed, { ownerPrefixBytes: random.below(3), tableBytes: 256 << random.below(4) });
  // Half of the seeds start with the tables of version 0.3.0.
  const upgradeStep = seed % 2 === 0 ? random.below(1_000) : 0;
  const owners = 1 + random.below(6);
  const spread = [10, 100, 1_000][random.below(3)] as number;
  rig.loader = {
    isUncached: () => random.chance(0.3),
    load: (reads, done) => {
      const { store } = rig;
      rig.time.set(random.below(10), () => {
        rig.disk.load(reads);
        if (store === rig.store) done();
      });
    },
  };
  rig.reopen();
  let model = new Map<string, string>();
  /** The state after each transaction that may still be the durable one. */
  let commits: Model[] = [new Map()];
  let acknowledged = 0;
  let snapshots: { readonly view: StateSnapshot; readonly model: Model }[] = [];
  let sequence = 0;
  const pages: number[] = [];

  const anyKey = () => {
    const owner = String.fromCharCode(97 + random.below(owners));
    return random.chance(0.02) ? owner : `${owner}${'\0'.repeat(random.below(2))}${random.below(spread)}`;
  };
  const anyRange = () => [anyKey(), anyKey()].sort() as [string, string];
  const put = (key: string) => {
    const value = `${random.u32()}`.repeat(random.chance(0.02) ? 40 : random.below(3));
    rig.store.put(bytes(key), bytes(value));
    model.set(key, value);
  };
  const forget = (from: string, to: string) => {
    for (const key of [...model.keys()]) if (key >= from && key < to) model.delete(key);
  };
  /** Fills an empty range with some of these keys. */
  const ingest = (from: string, to: string, keys: readonly string[]) => {
    const inRange = [...new Set(keys)].filter((key) => key >= from && key < to).sort();
    const records = inRange.map((key) => [key, `${random.u32()}`.repeat(random.below(12))] as const);
    rig.ingest(from, to, records, from[0] === to[0] ? from.slice(0, random.below(2)) : '');
    for (const [key, value] of records) model.set(key, value);
  };
  const commit = (urgency: 'soon' | 'relaxed') => {
    const number = commits.length;
    rig.store.put(bytes(COMMIT), bytes(`${number}`));
    model.set(COMMIT, `${number}`);
    commits.push(new Map(model));
    rig.store.commit((failure) => {
      expect([failure, number]).toEqual([undefined, acknowledged + 1]);
      acknowledged = number;
    }, urgency);
  };
  const heal = () => {
    rig.disk.failureRate = 0;
    rig.disk.capacityBytes = Number.POSITIVE_INFINITY;
  };
  const settle = () => {
    heal();
    commit('soon');
    rig.wait((done) => rig.store.commit(done, 'soon'));
  };
  const restarted = () => {
    const number = Number(rig.get(COMMIT) ?? 0);
    expect(number).toBeGreaterThanOrEqual(acknowledged);
    commits = commits.slice(0, number + 1);
    acknowledged = number;
    model = new Map(commits[number]);
    snapshots = [];
    expect(recordsOf(rig.store)).toEqual(sorted(model));
  };
  const check = (view: Pick<StateSnapshot, 'get' | 'scan'>, expected: Model) => {
    const key = anyKey();
    const value = view.get(bytes(key));
    expect(value && textOf(value), key).toBe(expected.get(key));
    const copied = () => `y${random.below(3)}${10_000 + random.below(400)}`;
    const [from, to] = random.chance(0.8) ? anyRange() : ([copied(), copied()].sort() as [string, string]);
    const options = { from, to, reverse: random.chance(0.5), limit: 1 + random.below(60) };
    const inRange = sorted(expected).filter(([each]) => each >= from && each < to);
    expect(recordsOf(view, options)).toEqual(
      (options.reverse ? inRange.reverse() : inRange).slice(0, options.limit),
    );
  };

  const operations: [weight: number, run: () => void][] = [
    [40, () => Array.from({ length: random.below(30) }, () => put(anyKey()))],
    [3, () => Array.from({ length: 60 }, () => put(`z${10_000 + sequence++}`))],
    [
      15,
      () => {
        for (const key of Array.from({ length: random.below(20) }, anyKey)) {
          rig.store.delete(bytes(key));
          model.delete(key);
        }
      },
    ],
    [
      2,
      () => {
        const [from, to] = anyRange();
        rig.store.deleteRange(bytes(from), bytes(to));
        forget(from, to);
      },
    ],
    [
      6,
      () => {
        // A gap between two keys, often with tombstones of any age.
        const from = anyKey();
        const to = sorted(model).find(([key]) => key >= from)?.[0] ?? 'y';
        const below = Array.from({ length: 20 }, () => `${from}\0${random.below(50)}`);
        ingest(from, to < 'y' ? to : 'y', [...below, ...Array.from({ length: 40 }, anyKey)]);
      },
    ],
    [
      6,
      () => {
        // The next page of one of several copies.
        const copy = random.below(3);
        const keys = Array.from(
          { length: 21 },
          (_, at) => `y${copy}${10_000 + 20 * (pages[copy] ?? 0) + at}`,
        );
        pages[copy] = (pages[copy] ?? 0) + 1;
        ingest(keys[0] as string, keys[20] as string, keys);
      },
    ],
    [35, () => commit(random.chance(0.7) ? 'soon' : 'relaxed')],
    [40, () => rig.time.advance(random.below(25))],
    [2, () => rig.time.advance(tinyTuning.idleMs + random.below(200))],
    [30, () => check(rig.store, model)],
    [15, () => snapshots.map((snapshot) => check(snapshot.view, snapshot.model))],
    [
      3,
      () => {
        const view = rig.store.snapshot();
        if (view !== undefined) snapshots.push({ view, model: commits[acknowledged] as Model });
      },
    ],
    [3, () => snapshots.shift()?.view.close()],
    [
      10,
      () => {
        const [from, to] = anyRange();
        rig.store.prefetch([bytes(anyKey())], () => {}, [(view) => recordsOf(view, { from, to })]);
      },
    ],
    [1, () => rig.store.mergeAll(() => {})],
    [
      2,
      () => {
        // A release is not transactional, so it must be complete before the range is used again.
        const [from, to] = anyRange();
        settle();
        rig.store.release(bytes(from), bytes(to));
        forget(from, to);
        settle();
      },
    ],
    [1, () => (rig.disk.failureRate = 0.1)],
    [1, () => (rig.disk.capacityBytes = rig.disk.usedBytes + random.below(2_000))],
    [5, heal],
    [
      3,
      () => {
        rig.crash();
        restarted();
      },
    ],
    [
      1,
      () => {
        settle();
        rig.reopen(() => expect(rig.disk.openFiles).toBe(0));
        restarted();
      },
    ],
  ];
  const weighted = operations.flatMap(([weight, run]) => Array.from({ length: weight }, () => run));
  for (let step = 0; step < 1_000; step++) {
    rig.storageFormat = step < upgradeStep ? 3 : 4;
    weighted[random.below(weighted.length)]?.();
    expect(rig.store.stats().runs).toBeLessThanOrEqual(tinyTuning.runsMax);
    expect(rig.disk.openFiles).toBeLessThanOrEqual(tinyTuning.openFilesMax);
  }

  settle();
  for (const { view } of snapshots) view.close();
  rig.mergeAll();
  rig.time.advance(100 * tinyTuning.idleMs);
  expect(recordsOf(rig.store)).toEqual(sorted(model));
  expect(rig.store.stats()).toMatchObject({
    runs: 1,
    excessBytes: 0,
    corruptRanges: 0,
    tableBytes: rig.disk.usedBytes,
  });
  expect(rig.time.waiting).toBe(0);
});
