import { EMPTY_BYTES, must, Writer } from '@flotilla/base';
import {
  BackupStep,
  CheckKind,
  type Command,
  encodeOtherShards,
  Flag,
  isAllowedOnFullDisk,
  MoveAnswer,
  makeObjectId,
  NO_SESSION,
  Op,
  type Part,
  type Read,
  ReadKind,
  readResult,
  Status,
  shardField,
  type TierEntry,
  type TierRule,
  TierStep,
  transactionFields,
  type UploadEntry,
} from '@flotilla/wire';
import { expect, test } from 'vitest';
import { backupEntry, splitEntry, tierEntry, upgradeEntry } from '../entries.ts';
import { ShardMismatchError } from '../integrity/shard-check.ts';
import { storedRecords } from '../offline/offline-shards.ts';
import { KeySpace, Kind, keyUnder } from '../records/keys.ts';
import { Move } from '../testing/move.ts';
import { batchOf, bytes, command, KvRig, read, sessionOf } from '../testing/rig.ts';
import { scrub } from '../testing/scrub.ts';
import { type ColdHole, isColdValue } from './stub.ts';
import type { Candidate } from './tier-reader.ts';
import { AWAITED_MS } from './wanted-values.ts';

// The tiering model covers the orders of entries, moves, splits, backups, watches and collection.

const KEYS = ['a', 'b', 'c', 'd'];
const SIZE = 300;
const DAY = 86_400_000;
const OBJECT = makeObjectId(1e12, { u32: () => 7 });
const ALL: TierRule[] = [{ prefix: '', afterMs: 0 }];
const valueFor = (key: string): string => key.repeat(SIZE);
const CONTENT = bytes(KEYS.map(valueFor).join(''));

function group(shards = [0], gid = 7, format = 3): KvRig {
  const rig = KvRig.serving(shards, { shardCount: 1, gid });
  rig.apply(upgradeEntry(format));
  return rig;
}

function apply(rig: KvRig, entry: TierEntry): number {
  return rig.apply(tierEntry(entry, rig.now)).u32();
}

function candidates(rig: KvRig, rules = ALL): Candidate[] {
  const found: Candidate[] = [];
  for (let cursor: Uint8Array | undefined = EMPTY_BYTES; cursor !== undefined;) {
    const slice = rig.group.tier.candidates({ shard: 0, cursor, bytesMax: 500 }, rules, rig.now);
    found.push(...must(slice, 'a slice').candidates);
    cursor = slice?.next;
  }
  return found;
}

function filled(): KvRig {
  const rig = group();
  for (const key of KEYS) rig.put(key, valueFor(key), key === 'b' ? { flags: Flag.ttl, ttl: DAY } : {});
  apply(rig, { step: TierStep.sample });
  return rig;
}

function offloadOf(rig: KvRig, compressedLength?: number): UploadEntry {
  const values = candidates(rig).map(({ key, hash }, at) => ({
    key,
    hash,
    offset: at * SIZE,
    compressedLength,
  }));
  return { step: TierStep.offload, shard: 0, object: OBJECT, values };
}

function cold(): KvRig {
  const rig = filled();
  apply(rig, offloadOf(rig));
  return rig;
}

function recallOf(keys: readonly string[]): TierEntry {
  const values = keys.map((key) => ({ key: bytes(key), value: bytes(valueFor(key)) }));
  return { step: TierStep.recall, shard: 0, values };
}

/** Returns the reply with its holes filled, and their number. */
function readThrough(rig: KvRig, part: Partial<Read>): [Uint8Array, number] {
  const out = new Writer();
  const holes: ColdHole[] = [];
  rig.group.read(read(part), out, { clock: () => rig.now, isStale: false, holes });
  for (const { at, value } of holes) {
    const fetched = CONTENT.subarray(value.offset, value.offset + value.length);
    expect(isColdValue(rig.hasher, value, fetched)).toBe(true);
    out.bytes.set(fetched, at);
  }
  return [out.finish(), holes.length];
}

function split(rig: KvRig, bytesMax: number): void {
  rig.apply(splitEntry({ id: 50, shard: 0, depth: 0, bytesMax }));
}

test('an offload changes only the cold bytes, and a recall restores the stored bytes', () => {
  const rig = filled();
  const [dump, status, digest] = [rig.dump(), rig.group.shard(0), rig.group.digest(0)];
  const offload = offloadOf(rig);
  expect([apply(rig, offload), apply(rig, offload)]).toEqual([4, 0]);
  rig.restart();
  scrub(rig);
  expect(rig.group.shard(0)).toEqual({ ...status, coldBytes: 4 * SIZE });
  expect(rig.group.digest(0)).toEqual(digest);
  const offline = storedRecords(rig.store, rig.prefix, must(status, 'the shard'), false);
  expect([...offline].map((record) => record.cold?.offset)).toEqual([0, 300, 600, 900]);
  expect(apply(rig, recallOf(KEYS))).toBe(4);
  expect(rig.dump()).toEqual(dump);
});

test.each<[Partial<Read>, number]>([
  [{ kind: ReadKind.get, key: bytes('b') }, 1],
  [{ kind: ReadKind.scan, reverse: true }, 4],
  [{ kind: ReadKind.scanWithTtl, bytesMax: 700 }, 2],
  [{ kind: ReadKind.scanKeys }, 0],
])('read %# gives the same reply once its holes are filled', (part, holes) => {
  expect(readThrough(cold(), part)).toEqual([readThrough(filled(), part)[0], holes]);
});

test('both halves of a split count their cold bytes, and a merged scan reads through', () => {
  const [hot, rig] = [filled(), filled()];
  const offload = offloadOf(rig);
  split(rig, 500);
  apply(rig, offload);
  rig.restart();
  for (const each of [hot, rig]) split(each, 10_000);
  scrub(rig);
  const otherShards = encodeOtherShards([{ shard: 1, depth: 1, epoch: 2 }]);
  const scan = { kind: ReadKind.scan, shard: shardField({ shard: 0, depth: 1 }), epoch: 2, otherShards };
  expect(readThrough(rig, scan)).toEqual([readThrough(hot, scan)[0], 4]);
});

test.each<[string, Partial<Command>, boolean]>([
  ['append', { op: Op.append, value: bytes('x') }, true],
  ['increment', { op: Op.increment, value: bytes('1') }, true],
  ['expire', { op: Op.expire, flags: Flag.ttl, ttl: 5 }, true],
  ['a value condition', { op: Op.delete, flags: Flag.ifValue, expected: bytes(valueFor('b')) }, true],
  [
    'a value condition of another length',
    { op: Op.delete, flags: Flag.ifValue, expected: bytes('b') },
    false,
  ],
  ['a put that keeps the TTL', { op: Op.put, flags: Flag.keepTtl | Flag.ifVersion, version: 2 }, false],
  ['a range delete', { op: Op.deleteRange }, false],
])('%s has the same effect as on a local value', (_, part, needsValue) => {
  const [hot, rig] = [filled(), cold()];
  const run = (each: KvRig) => each.run({ key: bytes('b'), ...part }, { format: 2, floor: 9 });
  if (needsValue) {
    expect(run(rig).status).toBe(Status.notReady);
    expect(rig.group.wanted.take()).toMatchObject([{ shard: 0, value: { object: OBJECT, offset: SIZE } }]);
    apply(rig, recallOf(['b']));
  }
  expect(run(rig)).toEqual(run(hot));
  expect(rig.group.wanted.isEmpty).toBe(true);
  expect(rig.group.digest(0)).toEqual(hot.group.digest(0));
  scrub(rig);
});

test('in format 3, a command that has met a cold value never executes under the same sequence number', () => {
  const rig = cold();
  const append = (format: number, floor: number) =>
    rig.run({ op: Op.append, key: bytes('b'), value: bytes('x') }, { format, floor }).status;
  expect([append(2, 9), append(3, 9)]).toEqual([Status.notReady, Status.notReady]);
  apply(rig, recallOf(['b']));
  // Delayed copies of both attempts, before and after the retry.
  expect([append(2, 9), append(3, 9)]).toEqual([Status.notReady, Status.notReady]);
  scrub(rig);
  expect([append(3, 10), append(3, 9)]).toEqual([Status.ok, Status.belowFloor]);
  expect(rig.get('b')).toMatchObject({ value: bytes(`${valueFor('b')}x`) });
});

test('a recalled value is not offloaded again before the command that asked for it can be retried', () => {
  const rig = cold();
  for (const key of ['a', 'c']) rig.run({ op: Op.append, key: bytes(key), value: bytes('x') });
  apply(rig, recallOf(['a', 'c', 'd']));
  rig.run({ op: Op.append, key: bytes('c'), value: bytes('x') });
  apply(rig, { step: TierStep.sample });
  const keys = () => candidates(rig).map(({ key }) => key);
  expect(keys()).toEqual(['c', 'd'].map(bytes));
  rig.now += AWAITED_MS;
  expect(keys()).toEqual(['a', 'c', 'd'].map(bytes));
});

test('a transaction asks for all the values that it needs at once', () => {
  const rig = cold();
  const part: Part = {
    shard: 0,
    checks: [{ kind: CheckKind.value, key: bytes('a'), value: bytes(valueFor('a')) }],
    writes: [
      { key: bytes('b'), value: bytes('x'), ttl: 'keep', update: 'append' },
      { key: bytes('c'), value: bytes('x'), ttl: 0 },
    ],
  };
  const commit = (seq: number) => {
    const attempt = { session: sessionOf(rig.now, 50), floor: 0, seq };
    const fields = transactionFields(0, {
      op: Op.commit,
      attempt,
      priority: 1,
      participants: [],
      parts: [part],
    });
    return readResult(rig.apply(batchOf([command({ ...fields, epoch: 1 })], NO_SESSION, 0, 3))).status;
  };
  expect(commit(0)).toBe(Status.notReady);
  expect(rig.group.wanted.take().map(({ value }) => value.key)).toEqual([bytes('a'), bytes('b')]);
  apply(rig, recallOf(['a', 'b']));
  expect([commit(0), commit(1)]).toEqual([Status.notReady, Status.ok]);
  expect(rig.get('b')).toMatchObject({ value: bytes(`${valueFor('b')}x`) });
});

test('a stub expires, and its image passes the scrub', () => {
  const rig = cold();
  rig.now += DAY;
  rig.apply(tierEntry({ step: TierStep.sample }, rig.now));
  rig.apply(backupEntry({ step: BackupStep.mark, attempt: 1 }));
  rig.time([{ shard: 0, items: 1 }]);
  expect(rig.group.shard(0)?.coldBytes).toBe(3 * SIZE);
  expect(rig.group.backups.usage().imageBytes).toBeGreaterThan(0);
  scrub(rig);
});

test('a compressed length needs format 4, also in the target of a move, and a relocation replaces it', () => {
  const [rig, target] = [filled(), group([], 8)];
  const [raw, compressed] = [offloadOf(rig), offloadOf(rig, 20)];
  const lengthsIn = ({ group }: KvRig) =>
    group.tier
      .references({ shard: 0, cursor: EMPTY_BYTES, bytesMax: 10_000 })
      ?.references.map((each) => each.compressedLength);
  expect([raw, compressed].map((entry) => tierEntry(entry, 0)[0])).toEqual([3, 4]);
  rig.apply(tierEntry(compressed, rig.now));
  expect(lengthsIn(rig)).toEqual([]);
  rig.apply(upgradeEntry(4));
  apply(rig, compressed);
  apply(rig, { ...raw, step: TierStep.relocate, values: raw.values.slice(2) });
  const move = new Move(rig, target);
  move.begin();
  move.importPage();
  expect(move.staging.isComplete).toBe(false);
  target.apply(upgradeEntry(4));
  move.copy();
  expect(move.finish().answer).toBe(MoveAnswer.active);
  expect(lengthsIn(target)).toEqual([20, 20, undefined, undefined]);
  expect(move.targetShard.coldBytes).toBe(4 * SIZE);
  scrub(target);
});

test.each([undefined, 20])(
  'the scrub notices a change of any byte of a stub with the compressed length %s',
  (length) => {
    const rig = filled();
    rig.apply(upgradeEntry(4));
    expect(apply(rig, offloadOf(rig, length))).toBe(4);
    const key = keyUnder(new KeySpace(rig.prefix).head(0, 1, Kind.record), bytes('b'));
    const stub = must(rig.store.get(key), 'the stub').slice();
    for (const at of stub.keys()) {
      for (const bit of [2, 4]) {
        rig.store.put(key, stub.with(at, (stub[at] as number) ^ bit));
        expect(() => scrub(rig)).toThrow(ShardMismatchError);
      }
    }
  },
);

test('a move carries stubs, allows recalls but no offloads, and waits for the format of its target', () => {
  const source = filled();
  const offload = offloadOf(source);
  apply(source, offload);
  const target = group([], 8, 2);
  const move = new Move(source, target);
  move.begin();
  move.importPage();
  expect(move.staging.isComplete).toBe(false);
  target.apply(upgradeEntry(3));
  move.copy();
  expect([apply(source, recallOf(['a', 'b'])), apply(source, offload)]).toEqual([2, 0]);
  source.put('b', 'new');
  scrub(source);
  expect(move.finish().answer).toBe(MoveAnswer.active);
  expect(move.targetShard.coldBytes).toBe(3 * SIZE);
  scrub(target);
});

test('the longest prefix decides, and small, young and expiring values stay local', () => {
  const rig = filled();
  rig.put('small', 'x'.repeat(255));
  rig.put('expiring', valueFor('e'), { flags: Flag.ttl, ttl: 60_000 });
  apply(rig, { step: TierStep.sample });
  expect(apply(rig, { step: TierStep.sample })).toBe(0);
  rig.put('young', valueFor('y'));
  rig.now += 10;
  const rules = [
    ...ALL,
    { prefix: 'a', afterMs: undefined },
    { prefix: 'b', afterMs: 10 },
    { prefix: 'c', afterMs: 11 },
  ];
  expect(candidates(rig, rules).map(({ key }) => key)).toEqual([bytes('b'), bytes('d')]);
});

test('thinned samples never overestimate an age, and underestimate it by less than a third', () => {
  const rig = group();
  for (let day = 0; day < 400; day++) {
    rig.put(`${day}`, valueFor('x'));
    apply(rig, { step: TierStep.sample });
    rig.now += DAY;
  }
  for (const days of [1, 7, 30, 200]) {
    const youngest = 400 - (candidates(rig, [{ prefix: '', afterMs: days * DAY }]).length - 1);
    expect(youngest).toBeGreaterThanOrEqual(days);
    expect(youngest).toBeLessThan((days * 4) / 3);
  }
});

test('a group at format 2 and a malformed entry change nothing, and a full disk refuses only recalls', () => {
  const [old, rig] = [group([0], 7, 2), filled()];
  old.put('a', valueFor('a'));
  const offload = tierEntry(offloadOf(rig), rig.now);
  const dumps = [old.dump(), rig.dump()];
  for (const entry of [offload, tierEntry({ step: TierStep.sample }, old.now)]) old.apply(entry);
  for (let length = 1; length < offload.length; length++) rig.apply(offload.subarray(0, length));
  expect([old.dump(), rig.dump()]).toEqual(dumps);
  expect([offload, tierEntry(recallOf(['a']), 0)].map(isAllowedOnFullDisk)).toEqual([true, false]);
});
