import { compareBytes, Prng, Writer } from '@flotilla/base';
import { Flag, limits, Op, type Read, ReadKind, Status } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { bytes, command, KvRig, read, sessionOf } from '../testing/rig.ts';

interface Page {
  readonly keys: string[];
  readonly more: boolean;
}

function textOf(key: Uint8Array): string {
  return String.fromCharCode(...key);
}

function scan(rig: KvRig, part: Partial<Read> = {}): Page {
  const result = rig.read({ kind: ReadKind.scan, ...part });
  if (result.status !== Status.page) throw new Error(`status ${result.status}`);
  return { keys: result.records.map((record) => textOf(record.key)), more: result.more };
}

describe('get', () => {
  test('of a key that is empty or too long is refused', () => {
    const rig = KvRig.serving();
    expect(rig.read({ kind: ReadKind.get }).status).toBe(Status.refused);
    const key = new Uint8Array(limits.keyBytes + 1);
    expect(rig.read({ kind: ReadKind.get, key }).status).toBe(Status.refused);
  });

  test('of an unknown kind or shard is refused', () => {
    const rig = KvRig.serving();
    expect(rig.read({ kind: 15 as ReadKind, key: bytes('k') }).status).toBe(Status.refused);
    expect(rig.read({ kind: ReadKind.get, shard: 77, key: bytes('k') }).status).toBe(Status.refused);
  });
});

describe('scan', () => {
  function filled(): KvRig {
    const rig = KvRig.serving([0, 1]);
    for (const key of ['b', 'a', 'd', 'c', 'ca']) rig.put(key, `v${key}`);
    rig.put('other', 'x', { shard: 1 });
    return rig;
  }

  test('returns a whole shard in key order with versions and values', () => {
    const rig = filled();
    expect(scan(rig)).toEqual({ keys: ['a', 'b', 'c', 'ca', 'd'], more: false });
    const page = rig.read({ kind: ReadKind.scan, limit: 1 });
    const record = { key: bytes('a'), version: 2, createVersion: 2, value: bytes('va') };
    expect(page).toEqual({ status: Status.page, records: [record], more: true });
  });

  test('respects [from, to) in both directions', () => {
    const rig = filled();
    const range = { key: bytes('b'), hasEnd: true, to: bytes('d') };
    expect(scan(rig, range).keys).toEqual(['b', 'c', 'ca']);
    expect(scan(rig, { ...range, reverse: true }).keys).toEqual(['ca', 'c', 'b']);
    expect(scan(rig, { ...range, to: bytes('b') }).keys).toEqual([]);
    expect(scan(rig, { ...range, to: bytes('a') })).toEqual({ keys: [], more: false });
  });

  test('treats an empty end key as a bound', () => {
    expect(scan(filled(), { hasEnd: true }).keys).toEqual([]);
  });

  test('sets more only if records remain', () => {
    const rig = filled();
    expect(scan(rig, { limit: 4 })).toEqual({ keys: ['a', 'b', 'c', 'ca'], more: true });
    expect(scan(rig, { limit: 5 }).more).toBe(false);
    expect(scan(rig, { limit: 4, hasEnd: true, to: bytes('d') }).more).toBe(false);
  });

  test('skips expired records', () => {
    const rig = KvRig.serving();
    for (const key of ['a', 'b', 'c', 'd']) {
      const ends = key === 'b' || key === 'd';
      rig.put(key, 'x', ends ? { flags: Flag.ttl, ttl: 5 } : {});
    }
    rig.now += 5;
    rig.put('c', 'x');
    expect(scan(rig)).toEqual({ keys: ['a', 'c'], more: false });
    expect(scan(rig, { limit: 2 })).toEqual({ keys: ['a', 'c'], more: false });
    expect(scan(rig, { reverse: true, limit: 1 })).toEqual({ keys: ['c'], more: true });
  });

  test('stops in a long run of expired records and returns the position reached', () => {
    const rig = KvRig.serving();
    const name = (at: number): string => `k${String(at).padStart(4, '0')}`;
    const expired = 4_200;
    const puts = Array.from({ length: expired }, (_, at) =>
      command({ key: bytes(name(at)), seqOffset: at % 1000, flags: Flag.ttl, ttl: 5 }),
    );
    for (let at = 0; at < expired; at += 1000)
      rig.batch(puts.slice(at, at + 1000), { session: sessionOf(rig.now, 2 + at / 1000) });
    rig.now += 5;
    for (const key of ['a', 'z']) rig.put(key, 'x');
    expect(rig.read({ kind: ReadKind.scan, limit: 1 })).toMatchObject({ status: Status.page, more: true });
    // The first page already has a record, so it ends early.
    expect(scan(rig)).toEqual({ keys: ['a'], more: true });
    const gap = { status: Status.gap, next: bytes(name(4096)) };
    expect(rig.read({ kind: ReadKind.scan, key: bytes('b') })).toEqual(gap);
    expect(scan(rig, { key: gap.next })).toEqual({ keys: ['z'], more: false });
    const below = { kind: ReadKind.scan, reverse: true, hasEnd: true, to: bytes('y') };
    const last = { status: Status.gap, next: bytes(name(expired - 1 - 4096)) };
    expect(rig.read(below)).toEqual(last);
    expect(scan(rig, { ...below, to: last.next })).toEqual({ keys: ['a'], more: false });
  });

  test('skips at most 4 MiB of expired records, and the next scan resumes there', () => {
    const rig = KvRig.serving();
    const value = new Uint8Array(limits.valueBytes);
    for (const key of 'bcdefgh') rig.run({ op: Op.put, key: bytes(key), value, flags: Flag.ttl, ttl: 5 });
    rig.now += 5;
    for (const key of ['a', 'z']) rig.put(key, 'x');
    expect(scan(rig)).toEqual({ keys: ['a'], more: true });
    expect(rig.read({ kind: ReadKind.scan, key: bytes('b') })).toEqual({
      status: Status.gap,
      next: bytes('f'),
    });
    expect(scan(rig, { key: bytes('f') })).toEqual({ keys: ['z'], more: false });
    const below = { kind: ReadKind.scan, reverse: true, hasEnd: true };
    expect(rig.read({ ...below, to: bytes('z') })).toEqual({ status: Status.gap, next: bytes('d') });
    expect(scan(rig, { ...below, to: bytes('d') })).toEqual({ keys: ['a'], more: false });
  });

  test('returns at most 1,000 records', () => {
    const rig = KvRig.serving();
    const puts = Array.from({ length: 1001 }, (_, at) =>
      command({ key: bytes(`k${String(at).padStart(4, '0')}`), seqOffset: at }),
    );
    rig.batch(puts, { session: sessionOf(rig.now, 2) });
    for (const limit of [0, 1000, 1001, 65_535]) {
      const page = scan(rig, { limit });
      expect(page.keys.length).toBe(1000);
      expect(page.more).toBe(true);
    }
    expect(scan(rig, { key: bytes('k1000') })).toEqual({ keys: ['k1000'], more: false });
  });

  test('returns at most 1 MiB, but at least one record', () => {
    const rig = KvRig.serving();
    for (const key of ['a', 'b', 'c']) {
      rig.run({ op: Op.put, key: bytes(key), value: new Uint8Array(limits.valueBytes) });
    }
    expect(scan(rig)).toEqual({ keys: ['a'], more: true });
    expect(scan(rig, { bytesMax: 0xffff_ffff })).toEqual({ keys: ['a'], more: true });
    const small = KvRig.serving();
    for (const key of ['a', 'b', 'c']) small.put(key, 'x'.repeat(77));
    // 22 + 1 + 77 bytes each.
    expect(scan(small, { bytesMax: 200 }).keys).toEqual(['a', 'b']);
    expect(scan(small, { bytesMax: 199 }).keys).toEqual(['a']);
    expect(scan(small, { bytesMax: 1 }).keys).toEqual(['a']);
  });

  test('paginates correctly for any range, direction and limit', () => {
    const random = new Prng(5);
    const rig = KvRig.serving();
    const draw = (): Uint8Array => {
      const key = new Uint8Array(1 + random.below(4));
      for (let at = 0; at < key.length; at++) key[at] = [0, 1, 0x61, 0xfe, 0xff][random.below(5)] as number;
      return key;
    };
    const all = new Map<string, Uint8Array>();
    for (let at = 0; at < 200; at++) {
      const key = draw();
      all.set(textOf(key), key);
      rig.run({ op: Op.put, key, value: bytes('v'.repeat(random.below(30))) });
    }
    const sorted = [...all.values()].sort(compareBytes);
    for (let round = 0; round < 200; round++) {
      const from = random.chance(0.3) ? new Uint8Array(0) : draw();
      const hasEnd = random.chance(0.7);
      const to = draw();
      const reverse = random.chance(0.5);
      const inside = sorted.filter(
        (key) => compareBytes(key, from) >= 0 && (!hasEnd || compareBytes(key, to) < 0),
      );
      if (reverse) inside.reverse();
      const found: string[] = [];
      const part = {
        key: from,
        hasEnd,
        to,
        reverse,
        limit: 1 + random.below(20),
        bytesMax: random.below(900),
      };
      for (;;) {
        const page = scan(rig, part);
        found.push(...page.keys);
        const last = page.keys.at(-1);
        if (!page.more || last === undefined) break;
        if (reverse) {
          part.hasEnd = true;
          part.to = all.get(last) as Uint8Array;
        } else {
          part.key = new Uint8Array([...(all.get(last) as Uint8Array), 0]);
        }
      }
      expect(found).toEqual(inside.map(textOf));
    }
  });
});

test('expiredBytesRead counts only gets of expired records', () => {
  const rig = KvRig.serving();
  rig.run({ op: Op.put, key: bytes('old'), value: new Uint8Array(1_000), flags: Flag.ttl, ttl: 5 });
  rig.get('old');
  rig.now += 5;
  rig.put('new', 'x');
  for (const key of ['new', 'never']) rig.get(key);
  expect(rig.group.expiredBytesRead).toBe(0);
  rig.get('old');
  expect(rig.group.expiredBytesRead).toBeGreaterThan(1_000);
});

test("expiredBytesRead counts a record that has expired only on the leader's clock", () => {
  const rig = KvRig.serving();
  rig.run({ op: Op.put, key: bytes('old'), value: new Uint8Array(1_000), flags: Flag.ttl, ttl: 5 });
  const expiry = { cutoff: rig.now + 5, awaited: 0 };
  const get = read({ kind: ReadKind.get, key: bytes('old') });
  rig.group.read(get, new Writer(), { clock: () => expiry.cutoff, isStale: false, expiry });
  expect(rig.group.expiredBytesRead).toBeGreaterThan(1_000);
});
