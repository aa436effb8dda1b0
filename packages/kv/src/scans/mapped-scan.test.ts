import { utf8Decode, Writer } from '@flotilla/base';
import type { DryRun } from '@flotilla/ports';
import {
  Flag,
  limits,
  Op,
  type Read,
  ReadKind,
  readResult,
  Status,
  stampEntry,
  type TransactionCommand,
  transactionFields,
  writeRead,
} from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { recoveryEntry, upgradeEntry } from '../entries.ts';
import { bytes, EPOCH, KvRig, read, sessionOf } from '../testing/rig.ts';
import { Reservations } from '../transactions/reservations.ts';
import { keySpan } from '../transactions/spans.ts';

const range = {
  kind: ReadKind.scanMapped,
  key: bytes('i/'),
  hasEnd: true,
  to: bytes('i0'),
  limit: 10,
  mapping: { guard: bytes('guard'), recordPrefix: bytes('r/') },
};

/** The entry `i/2` names an absent record. */
function filled(): KvRig {
  const rig = KvRig.serving();
  rig.apply(upgradeEntry(4));
  const records = { guard: 'G', 'i/1': 'c', 'i/2': 'b', 'i/3': 'a', i0: 'a', 'r/a': 'A', 'r/c': 'C' };
  for (const [key, value] of Object.entries(records)) rig.put(key, value);
  return rig;
}

/** The guard and the entries as text, or the status of any other result. */
function page(rig: KvRig, part: Partial<Read> = {}): string | number {
  const result = rig.read({ ...range, ...part });
  if (result.status !== Status.mappedPage) return result.status;
  const { guard, entries } = result.page;
  const text = ({ version, value }: typeof guard): string => (version === 0 ? '-' : utf8Decode(value));
  return [text(guard), ...entries.map((entry) => `${utf8Decode(entry.key)}=${text(entry)}`)].join(' ');
}

/** Prepares a write of the key. Returns a function that discards it. */
function lock(rig: KvRig, key: string): () => void {
  const run = (command: TransactionCommand): void => {
    const fields = { ...transactionFields(0, command), epoch: EPOCH };
    const entry = recoveryEntry([fields]);
    stampEntry(entry, rig.now);
    expect(readResult(rig.apply(entry)).status).toBe(Status.ok);
  };
  const attempt = { session: sessionOf(rig.now - 1, rig.index), floor: 0, seq: 0 };
  const part = { shard: 0, checks: [], writes: [{ key: bytes(key), value: bytes('a'), ttl: 0 }] };
  run({ op: Op.prepare, attempt, priority: 1, home: 3, patienceMs: 1_000, part });
  return () => run({ op: Op.resolve, attempt, commits: false });
}

test('a page has the guard, and each entry with its record or its absence', () => {
  const rig = filled();
  expect(page(rig)).toBe('G i/1=C i/2=- i/3=A');
  expect(page(rig, { limit: 2 })).toBe('G i/1=C i/2=-');
  expect(page(rig, { limit: 2, reverse: true })).toBe('G i/3=A i/2=-');
  expect(page(rig, { key: bytes('z') })).toBe('G');
  expect(page(rig, { limit: 1, mapping: { ...range.mapping, guard: bytes('none') } })).toBe('- i/1=C');
  rig.put('r/c', 'D');
  const { status, ...record } = rig.get('r/c');
  expect(rig.read({ ...range, limit: 1 })).toMatchObject({ page: { entries: [record] } });
  expect(status).toBe(Status.record);
});

test('a page above the byte limit is declined', () => {
  const rig = filled();
  for (const key of ['r/a', 'r/c']) rig.put(key, 'x'.repeat(limits.scanPageBytes / 2));
  expect(page(rig)).toBe(Status.notMerged);
  expect(page(rig, { limit: 2 })).toMatch(/^G i\/1=x+ i\/2=-$/);
});

test('an entry that names no valid key is declined', () => {
  const rig = filled();
  rig.put('i/1', 'x'.repeat(limits.keyBytes - 2));
  expect(page(rig, { limit: 1 })).toBe('G i/1=-');
  rig.put('i/1', 'x'.repeat(limits.keyBytes - 1));
  expect(page(rig)).toBe(Status.notMerged);
});

test.each([
  ['guard', 'G'],
  ['i/1', 'c'],
  ['r/c', 'C'],
])('a page is declined once %s has expired', (key, value) => {
  const rig = filled();
  rig.put(key, value, { flags: Flag.ttl, ttl: 10 });
  expect(page(rig, { limit: 1 })).toBe('G i/1=C');
  rig.now += 10;
  rig.put('other', '');
  expect(page(rig, { limit: 1 })).toBe(Status.notMerged);
});

test.each([
  [false, ['guard', 'i/0', 'i/1', 'i/15', 'i/2', 'r/b', 'r/c'], ['i/25', 'i/3', 'r/a', 'other']],
  [true, ['guard', 'i/4', 'i/3', 'i/2', 'r/a', 'r/b'], ['i/15', 'i/1', 'i0', 'r/c']],
])('a page waits for the locks of exactly what it describes (reverse: %s)', (reverse, awaited, ignored) => {
  const rig = filled();
  const blocks = (key: string): boolean => {
    const release = lock(rig, key);
    const result = page(rig, { limit: 2, reverse });
    release();
    return result === Status.notReady;
  };
  expect([...awaited, ...ignored].filter(blocks)).toEqual(awaited);
});

test('a page that meets a different lock in each attempt is protected until it succeeds', () => {
  const rig = filled();
  using attempts = vi.spyOn(Reservations.prototype, 'noteAttempt');
  const isProtected = (key: string): boolean =>
    (attempts.mock.contexts[0] as Reservations).starvedBy([], [keySpan(bytes(key))], rig.now).length > 0;
  for (const key of ['r/a', 'r/b', 'r/c']) {
    const release = lock(rig, key);
    expect(page(rig)).toBe(Status.notReady);
    release();
    // These reads succeed, and must not end the wait of the page.
    rig.get('guard');
    expect(page(rig, { limit: 1 })).toBe('G i/1=C');
    rig.now += 40;
  }
  expect(['guard', 'i/9', 'r/z', 'z'].map(isProtected)).toEqual([true, true, true, false]);
  expect(page(rig)).toBe('G i/1=C i/2=- i/3=A');
  expect(isProtected('guard')).toBe(false);
});

test('a prefetch asks for the records and the guard', () => {
  const rig = filled();
  const wanted: string[] = [];
  const get = (key: Uint8Array): undefined =>
    void wanted.push(utf8Decode(key.subarray(rig.prefix.length + 11)));
  const prefetch = (_keys: unknown, _done: unknown, dryRuns: readonly DryRun[]): boolean => {
    for (const dryRun of dryRuns) dryRun({ get, scan: rig.store.scan.bind(rig.store) });
    return false;
  };
  Object.assign(rig.store, { isCold: true, prefetch });
  const body = new Writer();
  writeRead(body, read(range));
  rig.group.prefetcher.reads(body.finish(), 0, 1, () => {});
  expect(wanted).toEqual(['r/c', 'r/b', 'r/a', 'guard']);
});
