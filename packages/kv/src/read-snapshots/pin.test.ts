import { EMPTY_BYTES, keyAfter, must, Prng, Reader, utf8Decode, Writer } from '@flotilla/base';
import {
  Flag,
  limits,
  makeObjectId,
  NO_SESSION,
  Op,
  type Read,
  ReadKind,
  type Result,
  readResult,
  Status,
  stampEntry,
  TierStep,
  type TransactionCommand,
  transactionFields,
} from '@flotilla/wire';
import { expect, test } from 'vitest';
import { firstSeed } from '../../../../test/support/seeds.ts';
import { EXPIRED_MAX } from '../commands/shard-reads.ts';
import { splitEntry, tierEntry, upgradeEntry } from '../entries.ts';
import { ShardState } from '../shards/shard.ts';
import { storedUnder } from '../testing/contents.ts';
import { Move } from '../testing/move.ts';
import { batchOf, bytes, command, KvRig, read, sessionOf } from '../testing/rig.ts';
import type { ColdHole } from '../tiering/stub.ts';
import type { Pin } from './pin.ts';

const KEYS = ['o', 'p', 'q', ...Array.from({ length: 30 }, (_, at) => `p${at}`), 'pé', 'p😀'];

type Entry = readonly [key: string, value: string];

function group(shards = [0], gid = 7): KvRig {
  const rig = KvRig.serving(shards, { shardCount: 1, gid });
  rig.apply(upgradeEntry(3));
  return rig;
}

const pinOf = (rig: KvRig, prefix = 'p'): Pin => rig.group.pins.open([bytes(prefix)], [], rig.now);

/** Applies the same entries to a replica with pins, to one without, and to a map. */
class Replicas {
  readonly pinned = group();
  readonly plain = group();
  readonly objects = new Map<string, Uint8Array>();
  readonly #records = new Map<string, { value: string; expiresAt: number }>();
  readonly #random: Prng;

  constructor(random: Prng) {
    this.#random = random;
  }

  /** The live records with the prefix, in the order of their bytes. */
  copy(prefix: string): Entry[] {
    return [...this.#records]
      .filter(([key, { expiresAt }]) => key.startsWith(prefix) && expiresAt > this.pinned.now)
      .map(([key, { value }]): Entry => [key, value])
      .sort(([left], [right]) => (left < right ? -1 : 1));
  }

  change(): void {
    const random = this.#random;
    const key = KEYS[random.below(KEYS.length)] as string;
    const dice = random.below(20);
    if (dice === 0) this.#offload();
    else if (dice < 4) this.#passTime(random.below(50), random.below(3));
    else if (dice < 9) this.#delete(key);
    else
      this.#put(
        key,
        random.chance(0.02) ? 20_000 : random.below(400),
        random.chance(0.3) ? 1 + random.below(100) : 0,
      );
  }

  #each(action: (rig: KvRig) => void): void {
    for (const rig of [this.pinned, this.plain]) action(rig);
  }

  #put(key: string, length: number, ttl: number): void {
    const value = `${this.pinned.index} `.padEnd(length, 'x');
    this.#each((rig) => rig.put(key, value, ttl > 0 ? { flags: Flag.ttl, ttl } : {}));
    this.#records.set(key, { value, expiresAt: ttl > 0 ? this.pinned.now + ttl : Number.POSITIVE_INFINITY });
  }

  #delete(key: string): void {
    this.#each((rig) => rig.run({ op: Op.delete, key: bytes(key) }));
    this.#records.delete(key);
  }

  /** Removes only some of the expired records. */
  #passTime(ms: number, items: number): void {
    this.#each((rig) => {
      rig.now += ms;
      rig.time(items === 0 ? [] : [{ shard: 0, items }]);
    });
  }

  #offload(): void {
    const { plain } = this;
    this.#each((rig) => rig.apply(tierEntry({ step: TierStep.sample }, rig.now)));
    const range = { shard: 0, cursor: EMPTY_BYTES, bytesMax: 1_000_000 };
    const slice = must(
      plain.group.tier.candidates(range, [{ prefix: '', afterMs: 0 }], plain.now),
      'a slice',
    );
    const content = new Writer();
    const values = slice.candidates.map(({ key, hash }) => {
      const offset = content.length;
      content.raw(bytes(must(this.#records.get(utf8Decode(key)), 'a record').value));
      return { key, hash, offset, compressedLength: undefined };
    });
    if (values.length === 0) return;
    const object = makeObjectId(1e12, this.#random);
    this.objects.set(object, content.finish());
    this.#each((rig) => rig.apply(tierEntry({ step: TierStep.offload, shard: 0, object, values }, rig.now)));
  }
}

/** Reads a pin as a client does, and fetches its cold values. */
class PinReader {
  coldValues = 0;
  gaps = 0;
  readonly #pin: Pin;
  readonly #objects: ReadonlyMap<string, Uint8Array>;

  constructor(pin: Pin, objects: ReadonlyMap<string, Uint8Array> = new Map()) {
    this.#pin = pin;
    this.#objects = objects;
  }

  read(part: Partial<Read>): Result {
    const out = new Writer();
    const holes: ColdHole[] = [];
    this.#pin.read(read(part), out, holes);
    for (const { at, value } of holes) {
      const object = must(this.#objects.get(value.object), 'an object');
      out.bytes.set(object.subarray(value.offset, value.offset + value.length), at);
      this.coldValues++;
    }
    return readResult(new Reader(out.finish()));
  }

  get(key: string): string | undefined {
    const result = this.read({ kind: ReadKind.get, key: bytes(key) });
    if (result.status === Status.record) return utf8Decode(result.value);
    expect(result.status).toBe(Status.absent);
    return undefined;
  }

  scan(from: string, to: string, options: Partial<Read> = {}): Entry[] {
    const range = { key: bytes(from), to: bytes(to), hasEnd: true };
    const entries: Entry[] = [];
    for (;;) {
      const page = this.read({ kind: ReadKind.scan, ...range, ...options });
      if (page.status === Status.gap) {
        this.gaps++;
        Object.assign(range, options.reverse ? { to: keyAfter(page.next) } : { key: page.next });
        continue;
      }
      if (page.status !== Status.page) throw new Error(`a scan ended with status ${page.status}`);
      for (const { key, value } of page.records) entries.push([utf8Decode(key), utf8Decode(value)]);
      if (!page.more) return entries;
      const { key } = must(page.records.at(-1), 'a record');
      Object.assign(range, options.reverse ? { to: key } : { key: keyAfter(key) });
    }
  }

  count(from: string, to: string, limit = 0): number {
    let total = 0;
    for (let key = bytes(from); key.length > 0;) {
      const result = this.read({ kind: ReadKind.count, key, to: bytes(to), hasEnd: true, limit });
      if (result.status !== Status.counted) throw new Error(`a count ended with status ${result.status}`);
      total += result.count;
      key = result.next;
    }
    return total;
  }
}

function compare(reader: PinReader, copy: readonly Entry[], random: Prng): void {
  const pick = (): string => KEYS[1 + random.below(KEYS.length - 1)] as string;
  const key = `p${random.below(30)}`;
  expect(reader.get(key)).toBe(new Map(copy).get(key));
  const [from = '', to = ''] = random.chance(0.5) ? ['p', 'q'] : [key, pick()].sort();
  const expected = copy.filter(([name]) => name >= from && name < to);
  const options = { limit: random.below(5), bytesMax: random.chance(0.5) ? 0 : 1 + random.below(1_000) };
  expect(reader.scan(from, to, options)).toEqual(expected);
  expect(reader.scan(from, to, { ...options, reverse: true })).toEqual(expected.toReversed());
  expect(reader.count(from, to, options.limit)).toBe(expected.length);
}

test('pins read as copies of a map, and leave the stored state as it is without them', () => {
  let coldValues = 0;
  for (let seed = firstSeed; seed < firstSeed + 3; seed++) {
    const random = new Prng(seed);
    const replicas = new Replicas(random);
    const open: { pin: Pin; reader: PinReader; copy: Entry[] }[] = [];
    for (let round = 0; round < 40; round++) {
      for (let left = random.below(15); left > 0; left--) replicas.change();
      for (const { reader, copy } of open) compare(reader, copy, random);
      if (random.chance(0.6)) continue;
      for (const { pin, reader } of open.length === 3 ? open.splice(random.below(3), 1) : []) {
        replicas.pinned.group.pins.close(pin);
        coldValues += reader.coldValues;
      }
      const prefix = random.chance(0.5) ? 'p' : '';
      const pin = pinOf(replicas.pinned, prefix);
      open.push({ pin, reader: new PinReader(pin, replicas.objects), copy: replicas.copy(prefix) });
    }
    // The stored shard record has the digests.
    expect(replicas.pinned.dump()).toEqual(replicas.plain.dump());
  }
  expect(coldValues).toBeGreaterThan(0);
});

test('a long run of later inserts ends a page, and the next one continues after it', () => {
  const rig = group();
  for (const key of ['pa', 'pz']) rig.put(key, key);
  const reader = new PinReader(pinOf(rig));
  for (let at = 0; at < Math.max(EXPIRED_MAX, limits.countRecords) + 10; at++) rig.put(`pm${at}`, '');
  const expected = ['pa', 'pz'].map((key) => [key, key]);
  expect(reader.scan('p', 'q')).toEqual(expected);
  expect(reader.scan('p', 'q', { reverse: true })).toEqual(expected.toReversed());
  expect([reader.gaps, reader.count('p', 'q')]).toEqual([2, 2]);
});

test('only the first change of a key in the prefixes takes memory', () => {
  const rig = group();
  rig.put('p', 'x'.repeat(1_000));
  const pin = pinOf(rig);
  rig.put('q', 'outside');
  expect(pin.bytes).toBe(0);
  rig.put('p', 'first');
  const afterFirst = pin.bytes;
  rig.put('p', 'second');
  expect([afterFirst > 1_000, pin.bytes]).toEqual([true, afterFirst]);
});

test('a key that came and went takes no memory, and stays absent when it returns', () => {
  const rig = group();
  const kept = ['p0', 'p2', 'p4'].map((key) => [key, 'old'] as const);
  for (const [key, value] of kept) rig.put(key, value);
  const pin = pinOf(rig);
  for (const [key] of kept) rig.run({ op: Op.delete, key: bytes(key) });
  const before = pin.bytes;
  for (const key of ['p0', 'p1', 'p3']) {
    rig.put(key, 'new');
    rig.run({ op: Op.delete, key: bytes(key) });
  }
  expect(pin.bytes).toBe(before);
  rig.put('p1', 'again');
  expect(new PinReader(pin).scan('p', 'q')).toEqual(kept);
});

test.each<[string, Partial<Read>]>([
  ['a key', { kind: ReadKind.get, key: bytes('q') }],
  ['a range that starts earlier', { kind: ReadKind.scan, key: bytes('o'), to: bytes('q'), hasEnd: true }],
  ['a range that ends later', { kind: ReadKind.count, key: bytes('p'), to: bytes('qq'), hasEnd: true }],
  ['a range without an end', { kind: ReadKind.scan, key: bytes('p') }],
  ['another shard', { kind: ReadKind.get, key: bytes('p'), shard: 1 }],
])('a pin refuses a read outside it: %s', (_, part) => {
  expect(new PinReader(pinOf(group())).read(part)).toMatchObject({ status: Status.refused });
});

test('a frozen shard reports its depth and its move, also after a restart', () => {
  const [source, target] = [group(), group([], 8)];
  source.apply(splitEntry({ id: 5, shard: 0, depth: 0, bytesMax: 1_000 }));
  const { epoch } = must(source.group.shard(0), 'the shard');
  const move = new Move(source, target, { moveId: 10, epoch });
  move.begin();
  move.copy();
  move.freeze();
  source.restart();
  expect(source.group.pins.positions().shards[0]).toMatchObject({ shard: 0, depth: 1, frozenBy: 10 });
  expect(target.group.pins.positions()).toEqual({ shards: [], imports: [{ shard: 0, moveId: 10 }] });
});

test('the intents and decisions of a frozen shard count as before its freeze', () => {
  const [source, target] = [group(), group([], 8)];
  const session = sessionOf(source.now);
  const attempt = (seq: number) => ({ session, floor: 0, seq });
  const part = (key: string) => ({
    shard: 0,
    checks: [],
    writes: [{ key: bytes(key), value: bytes(key), ttl: 0 }],
  });
  const run = (step: TransactionCommand): void => {
    const entry = batchOf([command(transactionFields(0, step))], NO_SESSION, 0, 3);
    stampEntry(entry, source.now);
    expect(readResult(source.apply(entry))).toMatchObject({ status: Status.ok });
  };
  for (const seq of [1, 2])
    run({
      op: Op.prepare,
      attempt: attempt(seq),
      priority: seq,
      home: 1,
      patienceMs: 1_000,
      part: part(`p${seq}`),
    });
  run({ op: Op.commit, attempt: attempt(3), priority: 3, participants: [1], parts: [part('p3')] });
  const { pins } = source.group;
  const serving = pins.transactions([bytes('p')]);
  const move = new Move(source, target);
  move.begin();
  move.copy();
  move.freeze();
  expect([serving.intents.length, serving.decisions.length, source.group.shard(0)?.state]).toEqual([
    2,
    1,
    ShardState.frozen,
  ]);
  expect(pins.transactions([bytes('p')])).toEqual(serving);
  const reader = new PinReader(pins.open([bytes('p')], serving.intents.slice(0, 1), source.now));
  expect(reader.scan('p', 'q').map(([key]) => key)).toEqual(['p1', 'p3']);
});

test('a record whose expiry an undecided write postpones is alive', () => {
  const rig = group();
  for (const key of ['p1', 'p2']) rig.put(key, 'lease', { flags: Flag.ttl, ttl: 500 });
  const part = { shard: 0, checks: [], writes: [{ key: bytes('p1'), value: bytes('renewed'), ttl: 500 }] };
  const attempt = { session: sessionOf(rig.now), floor: 0, seq: 900 };
  const prepare = transactionFields(0, {
    op: Op.prepare,
    attempt,
    priority: 1,
    home: 1,
    patienceMs: 1_000,
    part,
  });
  const entry = batchOf([command(prepare)], NO_SESSION, 0, 3);
  stampEntry(entry, rig.now);
  expect(readResult(rig.apply(entry))).toMatchObject({ status: Status.ok });
  const reader = new PinReader(rig.group.pins.open([bytes('p')], [], rig.now + 600));
  expect(reader.scan('p', 'q')).toEqual([['p1', 'lease']]);
});

test('the generation of a moved shard is deleted after its last pin, and delays nothing else', () => {
  const [source, target] = [group(), group([], 8)];
  source.put('p', 'first');
  const first = pinOf(source);
  source.put('p', 'second');
  const second = pinOf(source);
  const { generation } = must(source.group.shard(0), 'the shard');
  const move = new Move(source, target);
  move.run();
  move.forget();
  source.group.durable(source.index);
  expect([source.group.awaitsDurable, source.group.pins.keepsDropped(first)]).toEqual([false, true]);
  expect(new PinReader(first).get('p')).toBe('first');
  source.group.pins.close(first);
  expect(new PinReader(second).get('p')).toBe('second');
  source.group.pins.close(second);
  expect(storedUnder(source, 0, generation)).toEqual([]);
});
