import { must } from '@flotilla/base';
import {
  type Attempt,
  CheckKind,
  limits,
  NO_SESSION,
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
  waitDelays,
} from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { prepareBatch } from '../commands/prepare.ts';
import { recoveryEntry, upgradeEntry } from '../entries.ts';
import { Move } from '../testing/move.ts';
import { batchOf, bytes, command as commandOf, EPOCH, KvRig, sessionOf } from '../testing/rig.ts';

// Orders of commands that random simulations reach rarely or never.

const OK = { status: Status.ok };
const LOCKED = { status: Status.notReady, retryAfterMs: waitDelays.locked };

function upgraded(rig: KvRig = KvRig.serving([0, 1])): KvRig {
  rig.apply(upgradeEntry(2));
  return rig;
}

function send(rig: KvRig, command: TransactionCommand): Result {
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

function preparing(attempt: Attempt, part: Part): TransactionCommand {
  return { op: Op.prepare, attempt, priority: 1, home: 3, patienceMs: 1_000, part };
}

function prepare(rig: KvRig, part: Part, attempt: Attempt = attemptAt(rig.now)): Attempt {
  expect(send(rig, preparing(attempt, part))).toMatchObject(OK);
  return attempt;
}

function commit(attempt: Attempt, ...parts: Part[]): TransactionCommand {
  return { op: Op.commit, attempt, priority: 1, participants: [], parts };
}

function versionOf(rig: KvRig, key: string): number {
  const result = rig.get(key);
  return result.status === Status.record ? result.version : 0;
}

/** Writes `lease` with a TTL of 100 ms, and prepares a transaction that checks it. */
function lockLease(rig: KvRig): Attempt {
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
  rig.now += 99;
  rig.put('other', 'advances the log time');
  expect(rig.get('k').status).toBe(Status.record);
  rig.now += 1;
  rig.put('other', 'advances the log time');
  expect(rig.get('k').status).toBe(Status.absent);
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
  const rig = upgraded(KvRig.serving([0]));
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

test('a settle at the limit of session rows still prevents the commit', () => {
  const rig = upgraded();
  const attempt = attemptAt(rig.now);
  const aborted = { reason: TransactionFailure.aborted };
  const addRows = (count: number): void =>
    rig.rewriteShard(0, (shard) => {
      shard.rowCount += count;
    });
  addRows(sessionLimits.rowsPerShard);
  expect(send(rig, commit(attempt, writing(['k']))).status).toBe(Status.tooManySessions);
  expect(send(rig, { op: Op.settle, attempt })).toMatchObject(aborted);
  addRows(-sessionLimits.rowsPerShard);
  expect(send(rig, commit(attempt, writing(['k'])))).toMatchObject(aborted);
});

test('a discard passes the write throttle that delays a prepare', () => {
  const rig = upgraded();
  const sendThrottled = (command: TransactionCommand): Result => {
    const entry = batchOf([commandOf({ ...transactionFields(0, command), epoch: EPOCH })], NO_SESSION, 0, 2);
    expect(prepareBatch(entry, rig.now, undefined, { admits: () => false }, 2)).toBeUndefined();
    return readResult(rig.apply(entry));
  };
  const attempt = prepare(rig, writing(['k']));
  expect(sendThrottled(preparing(attemptAt(rig.now, 1), writing([])))).toEqual(LOCKED);
  expect(sendThrottled({ op: Op.resolve, attempt, commits: false })).toMatchObject(OK);
  expect(rig.get('k').status).toBe(Status.absent);
});

describe('limits', () => {
  const TOO_LARGE = { reason: TransactionFailure.tooLarge };
  const names = (count: number): string[] => Array.from({ length: count }, (_, at) => `k${at}`);

  test('a prepare counts the records that its writes will replace', () => {
    const rig = upgraded();
    const keys = names(transactionLimits.examinedBytes / limits.valueBytes);
    for (const key of keys) rig.put(key, 'x'.repeat(limits.valueBytes));
    expect(send(rig, preparing(attemptAt(rig.now, 1), writing(keys)))).toMatchObject(TOO_LARGE);
    expect(rig.group.transactions.open().intents).toEqual([]);
    prepare(rig, writing(keys.slice(1)));
  });

  test('a prepare counts the records in the ranges that it checks', () => {
    const rig = upgraded();
    const prepareRange = (count: number): Result => {
      const check = { kind: CheckKind.range, key: bytes('k'), to: bytes('l'), count, version: 1e9 } as const;
      return send(rig, preparing(attemptAt(rig.now, count % 2), { shard: 0, checks: [check], writes: [] }));
    };
    const { examinedRecords } = transactionLimits;
    for (const key of names(examinedRecords)) rig.put(key, '');
    expect(prepareRange(examinedRecords)).toMatchObject(OK);
    send(rig, { op: Op.resolve, attempt: attemptAt(rig.now, examinedRecords % 2), commits: false });
    rig.put('key', '');
    expect(prepareRange(examinedRecords + 1)).toMatchObject(TOO_LARGE);
  });

  test.each([
    ['number', transactionLimits.intentsPerShard, 0],
    ['size', Math.floor(transactionLimits.intentBytesPerShard / 1_000_000), 1_000_000],
  ])('at the %s limit of intents, a prepare waits and a resolve proceeds', (_, count, valueBytes) => {
    const rig = upgraded();
    const value = new Uint8Array(valueBytes);
    const partOf = (key: string): Part => ({
      shard: 0,
      checks: [],
      writes: [{ key: bytes(key), value, ttl: 0 }],
    });
    for (const [seq, key] of names(count).entries()) prepare(rig, partOf(key), attemptAt(rig.now, seq));
    const last = preparing(attemptAt(rig.now, count), partOf('last'));
    expect(send(rig, last).status).toBe(Status.throttled);
    expect(send(rig, { op: Op.resolve, attempt: attemptAt(rig.now), commits: true })).toMatchObject(OK);
    expect(send(rig, last)).toMatchObject(OK);
  });

  test('at the limit of decisions, a commit waits and no decision is lost', () => {
    const rig = upgraded();
    const { decisionsPerShard } = transactionLimits;
    const attemptOf = (seq: number): Attempt => ({ ...attemptAt(rig.now, seq), floor: seq });
    const decide = (seq: number): Status =>
      send(rig, {
        op: Op.commit,
        attempt: attemptOf(seq),
        priority: 1,
        participants: [2],
        parts: [writing(['k'])],
      }).status;
    for (let seq = 0; seq < decisionsPerShard; seq++) expect(decide(seq)).toBe(Status.ok);
    expect(decide(decisionsPerShard)).toBe(Status.throttled);
    expect(send(rig, { op: Op.settle, attempt: attemptOf(0) })).toMatchObject(OK);
    send(rig, { op: Op.dropDecision, attempt: attemptOf(0) });
    expect(decide(decisionsPerShard)).toBe(Status.ok);
  });
});

function moveAway(rig: KvRig, shard: number): void {
  const move = new Move(rig, upgraded(new KvRig({ gid: 8 })), { shard });
  move.begin();
  move.copy();
  move.finish();
}
