import {
  defaultWatchPolicy,
  encodeFeedStamp,
  encodeFilter,
  FilterKind,
  Flag,
  Op,
  type Read,
  ReadKind,
  Status,
} from '@flotilla/wire';
import { expect, test } from 'vitest';
import { watchPolicyEntry } from '../../../packages/kv/src/entries.ts';
import { bytes } from '../../../packages/kv/src/testing/rig.ts';
import { seedsOf } from '../../support/seeds.ts';
import { KIB, MIB, SHARDS, StoredGroup } from './stored-group.ts';

// Bounds the counted work of the state engine for seeded mixes of sizes and access patterns.

const seeds = seedsOf('storage-cost');
const FLUSHES = 40;
const BLOCK_BYTES = 4 * KIB + 8;

/** The records under one prefix, with their own sizes of keys and values. */
class Family {
  readonly prefix: string;
  readonly sizes = new Map<number, number>();
  readonly #group: StoredGroup;
  readonly #bytesMax: number;
  readonly #isMixed: boolean;
  readonly #padding: string;
  readonly #isPaddingFirst: boolean;
  #next = 0;

  constructor(group: StoredGroup, name: string) {
    const { random } = group;
    this.#group = group;
    this.prefix = `${random.below(10)}${name}/`;
    this.#bytesMax = [10, 100, 1_000, 5_000, 100 * KIB, MIB][random.below(6)] as number;
    this.#isMixed = random.chance(0.5);
    this.#padding = Buffer.from(group.value([0, 0, 75, 720][random.below(4)] as number)).toString('base64');
    this.#isPaddingFirst = random.chance(0.5);
  }

  at(id: number) {
    const parts = [`${1e6 + id}`, this.#padding];
    return {
      shard: id % SHARDS.length,
      key: bytes(this.prefix + (this.#isPaddingFirst ? parts.reverse() : parts).join('')),
    };
  }

  put(id: number, ttl = 0, size = this.#size()): number {
    const result = this.#group.run({
      op: Op.put,
      ...this.at(id),
      value: this.#group.value(size),
      ttl,
      flags: ttl > 0 ? Flag.ttl : 0,
    });
    if (result.status !== Status.ok) throw new Error(`a put has status ${result.status}`);
    this.sizes.set(id, size);
    return size + this.#padding.length;
  }

  delete(id: number): void {
    this.#group.run({ op: Op.delete, ...this.at(id) });
    this.sizes.delete(id);
  }

  /** Adds at least one record. */
  add(countMax: number, bytesMax: number, ttl = 0): void {
    for (let count = 0, total = 0; count < countMax && total < bytesMax; count++)
      total += this.put(this.#next++, ttl);
  }

  anyId(): number {
    return this.#group.random.below(this.#next);
  }

  #size(): number {
    return this.#isMixed
      ? Math.round(10 * (this.#bytesMax / 10) ** this.#group.random.unit())
      : this.#bytesMax;
  }
}

/** Each returns what it does between two flushes. */
const patterns: Record<string, (family: Family, group: StoredGroup) => () => void> = {
  queue: (family, group) => {
    const backlog = group.random.below(2) * 8;
    return () => {
      family.add(40, 100 * KIB);
      for (const id of [...family.sizes.keys()].slice(0, Math.max(0, family.sizes.size - backlog))) {
        group.rig.read(group.scanOf(family.prefix, 1));
        family.delete(id);
      }
    };
  },
  expiry:
    (family, { random }) =>
    () =>
      family.add(40, 100 * KIB, 1 + random.below(30_000)),
  appends: (family) => () => family.add(20, 50 * KIB),
  overwrites: (family) => {
    family.add(100, MIB);
    return () => family.put(family.anyId());
  },
  watched: (family, group) => {
    const value = encodeFilter({
      kind: FilterKind.prefix,
      key: bytes(family.prefix),
      previous: group.random.chance(0.5),
    });
    const key = encodeFeedStamp({ owner: 1, victim: 0 });
    group.rig.apply(watchPolicyEntry({ ...defaultWatchPolicy, retentionMs: 20_000 }));
    for (const shard of SHARDS)
      expect(group.run({ op: Op.openFeed, shard, key, value }).status).toBe(Status.ok);
    return () => family.put(group.random.below(4));
  },
};

/** Checks what each kind of read takes from the files, and returns the bytes read per byte returned by full pages. */
function checkReads(group: StoredGroup, family: Family): number {
  const costOf = (read: Partial<Read>) => {
    const before = group.stats.readBytes;
    const result = group.rig.read(read);
    return { result, cost: group.stats.readBytes - before };
  };
  group.restart();
  const { runs } = group.stats;
  // A footer, an index and a data block in each run.
  const seekBytes = runs * 6 * BLOCK_BYTES;
  for (let round = 0; round < 10; round++) {
    const id = family.anyId();
    const size = family.sizes.get(id);
    const exists = costOf({ kind: ReadKind.exists, ...family.at(id) });
    expect(exists.result.status).toBe(size === undefined ? Status.absent : Status.coldRecord);
    expect(exists.cost, 'exists').toBeLessThan(seekBytes);
    expect(costOf({ kind: ReadKind.get, ...family.at(id) }).cost, 'get').toBeLessThan(
      (size ?? 0) + 100 + runs * BLOCK_BYTES,
    );
  }
  const seeksBytes = SHARDS.length * seekBytes;
  expect(costOf(group.scanOf(`${family.prefix}!`, 1)).cost, 'empty scan').toBeLessThan(seeksBytes);
  expect(costOf(group.scanOf(family.prefix, 20, ReadKind.scanKeys)).cost, 'keys').toBeLessThan(
    seeksBytes + 2 * 20 * BLOCK_BYTES,
  );
  const ratios = [1, 1_000].map((limit) => {
    const { result, cost } = costOf(group.scanOf(family.prefix, limit));
    if (result.status !== Status.page) throw new Error(`a scan has status ${result.status}`);
    return cost / result.records.reduce((sum, { key, value }) => sum + key.length + value.length, seeksBytes);
  });
  return Math.max(...ratios);
}

function liveBytes({ engine }: StoredGroup): number {
  let total = 0;
  const add = (key: Uint8Array, value: Uint8Array) => {
    total += key.length + value.length;
    return true;
  };
  engine.store.scan(bytes(''), undefined, add, { isLazy: true });
  return total;
}

test.each(seeds)('work and space are in proportion to the requests (seed %i)', (seed) => {
  const group = new StoredGroup(seed);
  const { random, engine } = group;
  const [kept, dropped] = [new Family(group, 'kept'), new Family(group, 'dropped')];
  for (const family of [kept, dropped, kept, dropped]) {
    family.add(1_500, 3 * MIB);
    group.pass(4_000);
  }
  if (random.chance(0.5)) engine.mergeAll();
  group.pass(60_000);
  const loaded = group.stats;
  const chosen = Object.entries(patterns).filter(
    (_, at, all) => at === seed % all.length || random.chance(0.25),
  );
  const steps = chosen.map(([name, start]) => start(new Family(group, name), group));
  // A longer pause lets the store become idle after each flush.
  const pauseMs = random.chance(0.25) ? 35_000 : 4_000;
  for (let flush = 0; flush < FLUSHES; flush++) {
    for (const step of steps) step();
    group.pass(pauseMs);
  }
  const since = (name: 'flushedBytes' | 'mergedBytes' | 'putBytes') => group.stats[name] - loaded[name];
  const merged = since('mergedBytes') / since('flushedBytes');
  const written = (since('mergedBytes') + since('flushedBytes')) / since('putBytes');
  const read = checkReads(group, kept);

  const [share, isShrunk] = [[0.1, 0.3, 1][random.below(3)] as number, random.chance(0.5)];
  for (const id of [...dropped.sizes.keys()].filter(() => random.chance(share))) {
    if (isShrunk) dropped.put(id, 0, 4);
    else dropped.delete(id);
  }
  group.pass(60_000);
  const space = engine.disk.usedBytes / (liveBytes(group) + 64 * KIB);
  if (process.env.FLOTILLA_SIZE !== undefined)
    process.stdout.write(`${JSON.stringify({ seed, merged, written, read, space })}\n`);
  expect(merged, 'bytes merged per byte flushed').toBeLessThan(30);
  expect(written, 'bytes written per byte put').toBeLessThan(30);
  expect(read, 'bytes read per byte returned').toBeLessThan(3);
  expect(space, 'disk per live byte').toBeLessThan(1.3);
});
