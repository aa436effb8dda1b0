import { must } from '@flotilla/base';
import {
  type Attempt,
  CheckKind,
  Op,
  type Part,
  ReadKind,
  type Result,
  readResult,
  Status,
  sessionLimits,
  stampEntry,
  type TransactionCheck,
  type TransactionCommand,
  TransactionFailure,
  transactionFields,
  transactionLimits,
} from '@flotilla/wire';
import { expect, test } from 'vitest';
import { recoveryEntry, upgradeEntry } from '../entries.ts';
import { Move } from '../testing/move.ts';
import { bytes, EPOCH, Rig, sessionOf } from '../testing/rig.ts';

// Orders of commands that random simulations reach rarely or never.

const OK = { status: Status.ok };
const LOCKED = { status: Status.notReady, retryAfterMs: transactionLimits.lockedRetry };

function upgraded(rig: Rig = Rig.serving([0, 1])): Rig {
  rig.apply(upgradeEntry(2));
  return rig;
}

function send(rig: Rig, command: TransactionCommand): Result {
  const fields = { ...transactionFields(0, command), epoch: EPOCH };
  const entry = recoveryEntry([fields]);
  stampEntry(entry, rig.now);
  return readResult(rig.apply(entry));
}

function attemptAt(openedAt: number, seq = 0): Attempt {
  return { session: sessionOf(openedAt), floor: 0, seq };
}

function writing(keys: readonly string[], shard = 0, ttl = 0): Part {
  return { shard, checks: [], writes: keys.map((key) => ({ key: bytes(key), value: bytes('new'), ttl })) };
}

function prepare(rig: Rig, part: Part, attempt: Attempt = attemptAt(rig.now)): Attempt {
  expect(send(rig, { op: Op.prepare, attempt, priority: 1, home: 3, patienceMs: 1_000, part })).toMatchObject(
    OK,
  );
  return attempt;
}

function commit(attempt: Attempt, ...parts: Part[]): TransactionCommand {
  return { op: Op.commit, attempt, priority: 1, participants: [], parts };
}

function versionOf(rig: Rig, key: string): number {
  const result = rig.get(key);
  return result.status === Status.record ? result.version : 0;
}

/** Writes `lease` with a TTL of 100 ms, and prepares a transaction that checks it. */
function lockLease(rig: Rig): Attempt {
  expect(send(rig, commit(attemptAt(rig.now, 1), writing(['lease'], 0, 100)))).toMatchObject(OK);
  const check: TransactionCheck = {
    kind: CheckKind.version,
    key: bytes('lease'),
    version: versionOf(rig, 'lease'),
  };
  return prepare(rig, { shard: 0, checks: [check], writes: [] });
}

test('a scan waits for a pending insert', () => {
  const rig = upgraded();
  prepare(rig, writing(['b']));
  for (const reverse of [false, true]) expect(rig.read({ kind: ReadKind.scan, reverse })).toEqual(LOCKED);
  expect(rig.read({ kind: ReadKind.scan, key: bytes('c') }).status).toBe(Status.page);
});

test('a range delete waits for a lock inside its range', () => {
  const rig = upgraded();
  prepare(rig, writing(['b']));
  expect(rig.run({ op: Op.deleteRange, key: bytes('a'), value: bytes('c') })).toEqual(LOCKED);
});

test('a write that waits for a lock changes nothing', () => {
  const rig = upgraded();
  prepare(rig, writing(['k']));
  const before = rig.dump();
  expect(rig.put('k', 'plain')).toEqual(LOCKED);
  expect(send(rig, commit(attemptAt(rig.now, 1), writing(['k'])))).toEqual(LOCKED);
  expect(rig.dump()).toEqual(before);
});

test('a lock does not hide the result of an executed write', () => {
  const rig = upgraded();
  const first = rig.put('k', 'plain', {}, { floor: 0 });
  prepare(rig, writing(['k']));
  expect(rig.put('k', 'plain', {}, { floor: 0 })).toEqual(first);
});

test('nobody sees a locked record expire', () => {
  const rig = upgraded();
  lockLease(rig);
  rig.now += 200;
  rig.put('other', 'advances the log time');
  expect(rig.get('lease')).toEqual(LOCKED);
  expect(rig.read({ kind: ReadKind.scan })).toEqual(LOCKED);
  const checks: TransactionCheck[] = [
    { kind: CheckKind.version, key: bytes('lease'), version: 0 },
    { kind: CheckKind.range, key: bytes('l'), to: bytes('m'), count: 0, version: 0 },
  ];
  for (const check of checks)
    expect(send(rig, commit(attemptAt(rig.now), { shard: 0, checks: [check], writes: [] }))).toEqual(LOCKED);
});

test('a postponed expiry causes no time entries, and happens when the lock is released', () => {
  const rig = upgraded();
  const attempt = lockLease(rig);
  rig.now += 200;
  expect(rig.group.timeEntry(rig.now)).toBeUndefined();
  rig.time([{ shard: 0, items: 10 }]);
  send(rig, { op: Op.resolve, attempt, commits: true });
  expect(rig.group.shard(0)?.recordCount).toBe(1);
  rig.apply(must(rig.group.timeEntry(rig.now), 'a time entry'));
  expect(rig.group.shard(0)?.recordCount).toBe(0);
});

test('a TTL starts when the write is installed', () => {
  const rig = upgraded();
  const attempt = prepare(rig, writing(['k'], 0, 100));
  rig.now += 500;
  send(rig, { op: Op.resolve, attempt, commits: true });
  expect(rig.get('k').status).toBe(Status.record);
});

test('an intent is installed after its session has expired', () => {
  const rig = upgraded();
  const attempt = prepare(rig, writing(['k']));
  rig.now += 2 * sessionLimits.life;
  rig.time([{ shard: 0, items: 10 }]);
  expect(send(rig, { op: Op.resolve, attempt, commits: true })).toMatchObject(OK);
  expect(rig.get('k').status).toBe(Status.record);
});

test('a repeated prepare does not restore a resolved intent', () => {
  const rig = upgraded();
  const attempt = prepare(rig, writing(['k']));
  send(rig, { op: Op.resolve, attempt, commits: true });
  prepare(rig, writing(['k']), attempt);
  expect(rig.group.transactions.open().intents).toEqual([]);
});

test('a repeated commit keeps its result after another part has moved', () => {
  const rig = upgraded();
  const command = commit(attemptAt(rig.now), writing(['a']), writing(['b'], 1));
  expect(send(rig, command)).toMatchObject(OK);
  moveAway(rig, 1);
  expect(send(rig, command)).toMatchObject(OK);
});

test('a commit that missed a part does not execute when the part arrives', () => {
  const rig = upgraded(Rig.serving([0]));
  const command = commit(attemptAt(rig.now), writing(['a']), writing(['b'], 1));
  const replan = { reason: TransactionFailure.replan, shard: 1 };
  expect(send(rig, command)).toMatchObject(replan);
  rig.activate(1, 1);
  expect(send(rig, command)).toMatchObject(replan);
});

test('an attempt of a future session is not settled, because it may still commit', () => {
  const rig = upgraded();
  const attempt = attemptAt(rig.now + 2 * sessionLimits.skewMax);
  expect(send(rig, { op: Op.settle, attempt }).status).toBe(Status.throttled);
  rig.now += 2 * sessionLimits.skewMax;
  expect(send(rig, commit(attempt, writing(['k'])))).toMatchObject(OK);
});

test('a former owner answers neither settle nor resolve', () => {
  const rig = upgraded();
  const attempt = prepare(rig, writing(['k']));
  moveAway(rig, 0);
  for (const command of [
    { op: Op.settle, attempt },
    { op: Op.resolve, attempt, commits: true },
  ] as const)
    expect([Status.moved, Status.wrongGroup]).toContain(send(rig, command).status);
});

test('each installed write has its own version', () => {
  const rig = upgraded();
  send(rig, commit(attemptAt(rig.now), writing(['a', 'b'])));
  expect([versionOf(rig, 'a'), versionOf(rig, 'b')]).toEqual([1, 2]);
});

function moveAway(rig: Rig, shard: number): void {
  const move = new Move(rig, upgraded(new Rig({ gid: 8 })), { shard });
  move.begin();
  move.copy();
  move.finish();
}
