import { compareBytes, Prng } from '@flotilla/base';
import { beforeEach, describe, expect, test } from 'vitest';
import { keyBytesMax, tombstoneRangeLimits } from '../limits.ts';
import { PackedKey } from './packed-key.ts';
import { RecordCache } from './record-cache.ts';
import { TableCursor } from './table-cursor.ts';
import { type Stored, TableStack } from './table-stack.ts';

/** Keys in hex, whose order is that of the bytes, and what was last written to each. */
type Writes = Map<string, string>;

const DELETED = 'deleted';
const nothingStored = { get: (): undefined => undefined };

function shown(value: Uint8Array | undefined): string {
  return value === undefined ? DELETED : `${value.length}: ${value[0]} to ${value.at(-1)}`;
}

function walked(cursor: TableCursor): [string, string][] {
  const seen: [string, string][] = [];
  for (; cursor.key !== undefined; cursor.advance()) seen.push([cursor.key.toHex(), shown(cursor.value)]);
  return seen;
}

function isIn(key: Uint8Array, from: Uint8Array, to: Uint8Array | undefined): boolean {
  return compareBytes(from, key) <= 0 && (to === undefined || compareBytes(key, to) < 0);
}

/** `stored` holds the records on disk, in scan order. */
function scanned(
  stack: TableStack,
  from: Uint8Array,
  to: Uint8Array | undefined,
  reverse: boolean,
  stored: readonly (readonly [Uint8Array, Uint8Array])[] = [],
): [string, string][] {
  const seen: [string, string][] = [];
  const walk: Stored['walk'] = (low, high, _reverse, visit) =>
    stored.every(([key, value]) => !isIn(key, low, high) || visit(key, () => value));
  stack.scan({ walk }, from, to, (key, value) => seen.push([key.toHex(), shown(value)]) > 0, { reverse });
  return seen;
}

/** The later of `layers` win. */
function sorted(...layers: readonly Writes[]): [string, string][] {
  return [...new Map(layers.flatMap((layer) => [...layer]))].sort(([left], [right]) =>
    left < right ? -1 : 1,
  );
}

function numbered(number: number): Uint8Array {
  return Uint8Array.of(7, number >> 16, number >> 8, number);
}

/** A stack and a reference model made of plain maps. */
class ModelledStack {
  readonly #stack = new TableStack(
    new RecordCache(1 << 14),
    (key) => this.#disk.get(key.toHex())?.length ?? -1,
  );
  readonly #random: Prng;
  readonly #disk = new Map<string, Uint8Array | undefined>();
  readonly #sealed: {
    readonly writes: Writes;
    readonly walk: () => TableCursor;
    readonly formerLength: (key: Uint8Array) => number;
  }[] = [];
  readonly #all: Writes = new Map();
  #committed: Writes = new Map();
  #open: Writes = new Map();

  constructor(random: Prng) {
    this.#random = random;
  }

  /** Trailing zeros and bytes with the sign bit are the edge cases of key packing. */
  #key(): Uint8Array {
    const byte = (): number => [0, 0, 0x7f, 0xff][this.#random.below(4)] as number;
    return Uint8Array.from({ length: 1 + this.#random.below(6) }, byte);
  }

  write(): void {
    const key = this.#key();
    const length = [undefined, 0, 15, 16, 17, 16_384, 16_385][this.#random.below(7)];
    const value = length === undefined ? undefined : new Uint8Array(length).fill(this.#random.below(256));
    this.#stack.write(key, value);
    for (const writes of [this.#open, this.#all]) writes.set(key.toHex(), shown(value));
    value?.fill(1);
  }

  /** Creates consecutive tombstones for scans to skip. */
  deleteRange(): void {
    const [from, to] = [this.#key().toHex(), this.#key().toHex()];
    for (const key of this.#all.keys()) {
      if (key < from || key >= to) continue;
      this.#stack.write(Buffer.from(key, 'hex'), undefined);
      for (const writes of [this.#open, this.#all]) writes.set(key, DELETED);
    }
  }

  commit(): void {
    this.#stack.active.commit();
    this.#committed = new Map([...this.#committed, ...this.#open]);
    this.#open = new Map();
  }

  seal(): void {
    const table = this.#stack.seal();
    const walk = (): TableCursor => new TableCursor([table], new Uint8Array(), undefined, false);
    const formerLength = (key: Uint8Array) => table.formerLength(table.find(new PackedKey().set(key)));
    this.#sealed.push({ writes: this.#committed, walk, formerLength });
    this.#committed = new Map();
  }

  retire(): void {
    const oldest = this.#sealed.shift();
    if (oldest === undefined) return;
    expect(walked(oldest.walk())).toEqual(sorted(oldest.writes));
    for (const cursor = oldest.walk(); cursor.key !== undefined; cursor.advance()) {
      expect(oldest.formerLength(cursor.key)).toBe(this.#disk.get(cursor.key.toHex())?.length ?? -1);
      this.#disk.set(cursor.key.toHex(), cursor.value?.slice());
    }
    this.#stack.retire();
  }

  get(): void {
    const key = this.#key();
    const value = this.#stack.get(key, { get: () => this.#disk.get(key.toHex()) });
    expect(shown(value)).toBe(this.#all.get(key.toHex()) ?? DELETED);
  }

  scan(): void {
    const [from, to] = [this.#key(), this.#random.below(4) === 0 ? undefined : this.#key()];
    const inRange = (writes: Writes): [string, string][] =>
      sorted(writes).filter(
        ([key, value]) => value !== DELETED && key >= from.toHex() && (to === undefined || key < to.toHex()),
      );
    const stored = inRange(new Map([...this.#disk].map(([key, value]) => [key, shown(value)]))).map(
      ([key]) => [Buffer.from(key, 'hex'), this.#disk.get(key) as Uint8Array] as const,
    );
    const wanted = inRange(this.#all);
    expect(scanned(this.#stack, from, to, false, stored)).toEqual(wanted);
    expect(scanned(this.#stack, from, to, true, stored.reverse())).toEqual(wanted.reverse());
  }
}

function takeSteps(random: Prng, weights: Partial<Record<keyof ModelledStack, number>>, count: number): void {
  const model = new ModelledStack(random);
  const steps = Object.entries(weights).flatMap(([step, weight]) => Array(weight).fill(step));
  for (let left = count; left > 0; left--) model[steps[random.below(steps.length)] as keyof ModelledStack]();
}

test.each([1, 2, 3, 4])(
  'reads see the newest writes, and checkpoints whole transactions only (seed %i)',
  (seed) => {
    const weights = { write: 40 * seed, get: 40, scan: 2, commit: 6, seal: 1, retire: 2 };
    takeSteps(new Prng(seed), weights, 10_000);
  },
);

test.each([1, 2, 3, 4])('scans find keys written into skipped tombstone ranges (seed %i)', (seed) => {
  const weights = { write: 40, deleteRange: 4, scan: 4 * seed, commit: 6, seal: 1, retire: 1 };
  takeSteps(new Prng(seed), weights, 3_000);
});

describe.each([false, true])('scans over deleted keys (backwards: %s)', (reverse) => {
  const COUNT = 2_000;
  const SKIP_STEPS = 4 * tombstoneRangeLimits.strideKeys;
  let stack: TableStack;
  let steps = 0;

  /** A disk with every number below `COUNT`, which counts the keys visited. */
  const walk: Stored['walk'] = (from, to, backwards, visit) => {
    const keys = Array.from({ length: COUNT }, (_, at) => numbered(at)).filter((key) => isIn(key, from, to));
    for (const key of backwards ? keys.reverse() : keys) {
      steps++;
      if (!visit(key, () => key)) return;
    }
  };

  function first(from = 0, to = COUNT): Uint8Array | undefined {
    let found: Uint8Array | undefined;
    const visit = (key: Uint8Array): boolean => {
      found = key.slice();
      return false;
    };
    steps = 0;
    stack.scan({ walk }, numbered(from), numbered(to), visit, { reverse });
    return found;
  }

  function deleteAll(): void {
    for (let at = 0; at < COUNT; at++) stack.write(numbered(at), undefined);
  }

  beforeEach(() => {
    stack = new TableStack(new RecordCache(1 << 20));
  });

  test('consuming a queue does not revisit earlier tombstones', () => {
    for (let taken = 0; taken < 500; taken++) {
      const head = numbered(reverse ? COUNT - 1 - taken : taken);
      expect(first()).toEqual(head);
      expect(steps).toBeLessThan(SKIP_STEPS);
      stack.write(head, undefined);
    }
  });

  test('each of several ranges is traversed only once', () => {
    deleteAll();
    const starts = [0, 1_500, 500, 1_000];
    for (const from of starts) first(from, from + 400);
    for (const from of starts) {
      expect(first(from, from + 400)).toBeUndefined();
      expect(steps).toBeLessThan(SKIP_STEPS);
    }
  });

  test('putting and deleting a key in a tombstone range keeps scans short', () => {
    deleteAll();
    first();
    for (let at = 0; at < COUNT; at += 37) {
      stack.write(numbered(at), numbered(at));
      expect(first()).toEqual(numbered(at));
      stack.write(numbered(at), undefined);
      expect(first()).toBeUndefined();
      expect(steps).toBeLessThan(SKIP_STEPS);
    }
  });

  test('a range that is split beyond the range limit is dropped', () => {
    deleteAll();
    first();
    // Ascending keys between two stored ones: each splits the last range.
    for (let at = 0; at < tombstoneRangeLimits.rangesMax; at++) {
      const key = Uint8Array.of(...numbered(COUNT - 100), at >> 8, at & 255, 1);
      stack.write(key, key);
      stack.write(key, undefined);
    }
    expect(first()).toBeUndefined();
    expect(steps).toBeGreaterThan(COUNT - 200);
  });
});

test('reused memtables of varying size find all their keys in order', () => {
  const stack = new TableStack(new RecordCache(1 << 20));
  for (const count of [20_000, 10, 10, 10, 5_000, 10, 20_000]) {
    const numbers = Array.from({ length: count }, (_, at) => at);
    for (const at of numbers) stack.write(numbered((at * 7_919) % count), numbered(count));
    const wanted = shown(numbered(count));
    expect(numbers.filter((at) => shown(stack.get(numbered(at), nothingStored)) !== wanted)).toEqual([]);
    const keys = scanned(stack, numbered(0), undefined, false).map(([key]) => key);
    expect(keys).toEqual(numbers.map((at) => numbered(at).toHex()));
    stack.active.commit();
    stack.seal();
    stack.retire();
    expect(stack.pendingBytes).toBe(0);
  }
});

test('interleaved ascending key sequences are sorted correctly', () => {
  const stack = new TableStack(new RecordCache(1 << 20));
  const written: string[] = [];
  for (const first of [2, 0, 9_001, 1]) {
    for (let number = first; number < first + 9_000; number += 3) {
      stack.write(numbered(number), numbered(0));
      written.push(numbered(number).toHex());
    }
    const from = numbered(4_000);
    const keys = scanned(stack, from, undefined, false).map(([key]) => key);
    expect(keys).toEqual(written.filter((key) => key >= from.toHex()).sort());
  }
});

test.each([100, 100_000])('overwriting a value of %i bytes uses no additional memory', (bytes) => {
  const stack = new TableStack(new RecordCache(1 << 20));
  for (let round = 0; round < 300; round++) {
    stack.write(numbered(1), new Uint8Array(bytes));
    if (round % 10 === 0) stack.active.commit();
  }
  expect(stack.pendingBytes).toBeLessThan(4 * bytes);
});

test('a value is read from disk only twice until the cache is dropped', () => {
  const stack = new TableStack(new RecordCache(1 << 20));
  stack.peek(numbered(1), { get: () => numbered(3) });
  for (let read = 0; read < 2; read++) stack.get(numbered(1), { get: () => numbered(2) });
  expect(stack.get(numbered(1), nothingStored)).toEqual(numbered(2));
  stack.dropCache();
  expect(stack.get(numbered(1), nothingStored)).toBeUndefined();
});

test('an absent key is looked up on disk only twice', () => {
  const stack = new TableStack(new RecordCache(1 << 20));
  for (let read = 0; read < 2; read++) stack.get(numbered(1), nothingStored);
  expect(stack.get(numbered(1), { get: () => expect.unreachable('the disk was read') })).toBeUndefined();
});

test('a bound longer than any key sorts after its prefix', () => {
  const stack = new TableStack(new RecordCache(1 << 20));
  stack.write(new Uint8Array(keyBytesMax), numbered(1));
  const bound = new Uint8Array(keyBytesMax + 50);
  expect(stack.get(bound, nothingStored)).toBeUndefined();
  expect(scanned(stack, bound, undefined, false)).toEqual([]);
  expect(scanned(stack, new Uint8Array(), bound, true)).toHaveLength(1);
});
