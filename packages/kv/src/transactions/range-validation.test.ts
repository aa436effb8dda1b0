import { must, Reader, Writer } from '@flotilla/base';
import {
  CheckKind,
  encodeOtherShards,
  Flag,
  MoveStep,
  Op,
  type Part,
  ReadKind,
  readResult,
  Status,
  stampEntry,
  transactionFields,
} from '@flotilla/wire';
import type { RangeValidation, ScanStamp } from '@flotilla/wire/internal/scan-stamps';
import { expect, test, vi } from 'vitest';
import type { ReadContext, ScanSteps } from '../commands/shard-reads.ts';
import { recoveryEntry, upgradeEntry } from '../entries.ts';
import { Move } from '../testing/move.ts';
import { bytes, EPOCH, KvRig, read, sessionOf } from '../testing/rig.ts';
import { RECENT_WRITES_BYTES, WRITE_OVERHEAD_BYTES } from './recent-writes.ts';

/** From `b` up to `f`, in shards 0 and 1. */
const range = {
  kind: ReadKind.scan,
  otherShards: encodeOtherShards([{ shard: 1, epoch: EPOCH }]),
  key: bytes('b'),
  hasEnd: true,
  to: bytes('f'),
};

function filled(): KvRig {
  const rig = KvRig.serving([0, 1]);
  rig.apply(upgradeEntry(4));
  rig.put('c', 'v');
  rig.put('d', 'v', { shard: 1 });
  return rig;
}

function scan(rig: KvRig): ScanStamp {
  const result = rig.read({ ...range, wantsStamp: true });
  return must(result.status === Status.page ? result.stamp : undefined, 'a stamp');
}

function isValid(
  rig: KvRig,
  stamp: ScanStamp,
  attempt?: RangeValidation['attempt'],
  context?: ReadContext,
): boolean {
  const out = new Writer();
  rig.group.read(read({ ...range, validation: { stamp, attempt } }), out, context);
  const from = new Reader(out.finish());
  const { status } = readResult(from);
  from.expectEnd();
  expect([Status.ok, Status.notMerged]).toContain(status);
  return status === Status.ok;
}

function prepare(rig: KvRig, part: Partial<Part>) {
  const attempt = { session: sessionOf(rig.now - 1), floor: 0, seq: 0 };
  const whole = { shard: 1, checks: [], writes: [], ...part };
  const command = { op: Op.prepare, attempt, priority: 1, home: 3, patienceMs: 1_000, part: whole } as const;
  const fields = { ...transactionFields(1, command), epoch: EPOCH };
  const entry = recoveryEntry([fields]);
  stampEntry(entry, rig.now);
  expect(readResult(rig.apply(entry)).status).toBe(Status.ok);
  return attempt;
}

const writing = (key: string) => ({ writes: [{ key: bytes(key), value: bytes('v'), ttl: 0 }] });
const remove = (rig: KvRig, key: string) => rig.run({ op: Op.delete, key: bytes(key) });

function freeze(rig: KvRig): void {
  const move = { shard: 1, moveId: 9, epoch: EPOCH + 1 };
  rig.step({ step: MoveStep.beginExport, ...move });
  rig.step({ step: MoveStep.freeze, ...move, pos: rig.group.shard(1)?.revision ?? 0, target: 9 });
}

test.each<[string, boolean, (rig: KvRig) => unknown]>([
  ['writes beside it', true, (rig) => [rig.put('a', 'v'), rig.put('f', 'v')]],
  ['a prepared write beside it', true, (rig) => prepare(rig, writing('f'))],
  [
    'a prepared check',
    true,
    (rig) => prepare(rig, { checks: [{ kind: CheckKind.version, key: bytes('e'), version: 0 }] }),
  ],
  ['an insert', false, (rig) => rig.put('b', 'v')],
  ['an overwrite', false, (rig) => rig.put('d', 'v', { shard: 1 })],
  ['a delete', false, (rig) => remove(rig, 'c')],
  ['a range delete', false, (rig) => rig.run({ op: Op.deleteRange, key: bytes('a'), value: bytes('z') })],
  ['an insert and its removal', false, (rig) => [rig.put('e', 'v'), remove(rig, 'e')]],
  ['a prepared insert', false, (rig) => prepare(rig, writing('e'))],
  ['a move', false, freeze],
  [
    'an insert, a restart and another scan',
    false,
    (rig) => [rig.put('e', 'v'), rig.restart(), scan(rig), rig.put('a', 'v')],
  ],
])('a range after %s: valid %s', (_, expected, change) => {
  const rig = filled();
  const stamp = scan(rig);
  expect(isValid(rig, stamp)).toBe(true);
  change(rig);
  expect(isValid(rig, stamp)).toBe(expected);
});

test('a stamp is not valid after a shard has left and returned with a new key', () => {
  const rig = filled();
  const other = new KvRig({ gid: 8 });
  other.apply(upgradeEntry(4));
  const stamp = scan(rig);
  new Move(rig, other, { moveId: 10 }).run();
  other.put('e', 'v', { epoch: EPOCH + 1 });
  new Move(other, rig, { moveId: 11, epoch: EPOCH + 1 }).run();
  // A client names the first shard at its latest epoch.
  const current = { ...range, epoch: EPOCH + 2 };
  expect(rig.read({ ...current, wantsStamp: true }).status).toBe(Status.page);
  expect(rig.read({ ...current, validation: { stamp, attempt: undefined } }).status).toBe(Status.notMerged);
});

test('a stamp from before the first entry after a restart is never valid', () => {
  const rig = filled();
  rig.restart();
  const stamp = scan(rig);
  rig.put('e', 'v');
  rig.restart();
  scan(rig);
  expect(isValid(rig, stamp)).toBe(false);
  rig.put('a', 'v');
  expect([isValid(rig, stamp), isValid(rig, scan(rig))]).toEqual([false, true]);
});

test('a validation ignores only the locks of its own attempt, and a scan waits for them', () => {
  const rig = filled();
  const stamp = scan(rig);
  const own = prepare(rig, writing('d'));
  const attempts = [own, { ...own, seq: 1 }, { ...own, session: sessionOf(rig.now - 2) }];
  expect(attempts.map((attempt) => isValid(rig, stamp, attempt))).toEqual([true, false, false]);
  expect(rig.read({ ...range, wantsStamp: true }).status).toBe(Status.notReady);
});

test("a range is valid until its first record expires, by the leader's clock or by log time", () => {
  const rig = filled();
  for (const [key, ttl] of [
    ['b', 900],
    ['c', 100],
    ['e', 500],
  ] as const)
    rig.put(key, 'v', { flags: Flag.ttl, ttl });
  const stamp = scan(rig);
  const isValidAt = (cutoff: number) =>
    isValid(rig, stamp, undefined, { clock: () => cutoff, isStale: false, expiry: { cutoff, awaited: 0 } });
  expect([isValidAt(rig.now + 99), isValidAt(rig.now + 100)]).toEqual([true, false]);
  rig.time([], rig.now + 100);
  expect(isValid(rig, stamp)).toBe(false);
});

test('the removal of a record that had expired before the scan is no change', () => {
  const rig = filled();
  rig.put('b', 'v', { flags: Flag.ttl, ttl: 100 });
  rig.time([], rig.now + 100);
  const stamp = scan(rig);
  rig.time([{ shard: 0, items: 1 }], rig.now);
  expect(rig.group.timeEntry(rig.now)).toBeUndefined();
  expect(isValid(rig, stamp)).toBe(true);
});

test('a stamp is valid until the writes after it exceed the limit', () => {
  const rig = filled();
  const stamp = scan(rig);
  const key = 'z'.repeat(1_024 - WRITE_OVERHEAD_BYTES);
  for (let left = RECENT_WRITES_BYTES / 1_024; left > 0; left--) rig.put(key, 'v');
  expect(isValid(rig, stamp)).toBe(true);
  const later = scan(rig);
  rig.put('z', 'v');
  expect([isValid(rig, stamp), isValid(rig, later)]).toEqual([false, true]);
});

test.each([
  ['a', Status.page],
  ['c', Status.notMerged],
])('a page with a stamp reflects one instant, although %s is written between its steps', (key, status) => {
  const rig = filled();
  const steps: ScanSteps = { shouldPause: () => true, paused: undefined };
  const args = [
    read({ ...range, wantsStamp: true }),
    new Writer(),
    { clock: () => 0, isStale: false, steps },
  ] as const;
  for (rig.group.read(...args); steps.paused !== undefined; rig.group.read(...args)) rig.put(key, 'new');
  expect(readResult(new Reader(args[1].finish())).status).toBe(status);
});

test('a validation does not read the store', () => {
  const rig = filled();
  const stamp = scan(rig);
  const spies = [vi.spyOn(rig.store, 'scan'), vi.spyOn(rig.store, 'get')];
  expect(isValid(rig, stamp)).toBe(true);
  for (const spy of spies) expect(spy).not.toHaveBeenCalled();
});
