import { limits, MovePhase } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ControllerHarness, joinCommand, refusedBy } from '../testing/harness.ts';
import type { ReportedMove } from './settle.ts';

/** Twelve shards of groups 1 to `groups`. */
function serving(groups = 3): ControllerHarness {
  const harness = new ControllerHarness();
  harness.bootstrap(12, 6);
  for (let gid = 1; gid <= groups; gid++) harness.ok(joinCommand({ [gid]: 's1 s2 s3' }));
  harness.settleAll();
  return harness;
}

function ownedBy(harness: ControllerHarness, gid: number): number {
  return harness.config.shards.findIndex((shard) => shard.owner === gid && shard.intent === undefined);
}

function move(shard: number, gid: number) {
  return { kind: 'move', shard, gid } as const;
}

/** Starts a manual move from group 1 to group 2. */
function moving(harness: ControllerHarness): ReportedMove {
  const shard = ownedBy(harness, 1);
  harness.ok(move(shard, 2));
  return { shard, moveId: harness.config.number };
}

function record(harness: ControllerHarness, { shard }: ReportedMove) {
  return harness.config.shards[shard];
}

function control(kind: 'cancel' | 'pause' | 'resume', moveId: number, shard?: number) {
  return { kind, moveId, shard };
}

test('a manual move creates an intent and pins the shard until the next join or leave', () => {
  const harness = serving();
  const { shard, moveId } = moving(harness);
  expect(harness.config.cause).toBe(`move shard ${shard} to group 2`);
  expect(harness.config.shards[shard]).toMatchObject({
    owner: 1,
    pinned: true,
    intent: { moveId, target: 2, phase: MovePhase.moving, paused: false, next: 0 },
  });
  harness.doneAll();
  expect(harness.config.shards[shard]).toMatchObject({ owner: 2, pinned: true });
  harness.ok({ kind: 'rebalance', loads: new Uint8Array(0) });
  harness.doneAll();
  expect(harness.config.shards[shard]?.owner).toBe(2);
  for (const change of [joinCommand({ 4: 's1' }), { kind: 'leave', gids: [4] } as const]) {
    harness.ok(move(shard, 3));
    harness.doneAll();
    harness.ok(change);
    expect(harness.config.shards.some((each) => each.pinned)).toBe(false);
    harness.doneAll();
  }
});

test('a join of an existing group keeps shards pinned', () => {
  const harness = serving();
  const pinned = moving(harness);
  expect(harness.ok(joinCommand({ 1: 's1 s2 s3' }))).toMatchObject({ changed: false });
  expect(record(harness, pinned)?.pinned).toBe(true);
});

test('a move to the current home only pins the shard, and is idempotent', () => {
  const harness = serving();
  harness.ok(joinCommand({ 4: 's4 s5 s6' }));
  const going = harness.open()[0] as ReportedMove;
  const idle = ownedBy(harness, 3);
  const { intent } = record(harness, going) ?? {};
  for (const [shard, gid, where] of [
    [going.shard, 4, 'on its way to group 4'],
    [idle, 3, 'at group 3'],
  ] as const) {
    const already = `shard ${shard} is ${where} already`;
    expect(harness.ok(move(shard, gid))).toMatchObject({
      changed: true,
      message: `${already}, and stays there until the next join or leave`,
    });
    expect(harness.ok(move(shard, gid))).toMatchObject({ changed: false, message: already });
  }
  expect(record(harness, going)).toMatchObject({ intent, pinned: true });
  expect(harness.config.shards[idle]).toMatchObject({ owner: 3, intent: undefined, pinned: true });
});

test('a move back to the owner returns the shard even if a pending cancellation is too late', () => {
  const harness = serving();
  const first = moving(harness);
  harness.ok(control('cancel', first.moveId));
  harness.ok(move(first.shard, 1));
  harness.ok({ kind: 'tooLate', moves: [first] });
  harness.settleAll();
  expect(record(harness, first)).toMatchObject({ owner: 1, pinned: true });
});

test('a move of an unknown shard, to an unknown group or to a leaving one is refused', () => {
  const harness = serving();
  expect(refusedBy(harness, () => harness.run(move(12, 1)))).toMatchObject({
    code: 'unknown-shard',
    message: 'shard 12 does not exist: the cluster has shards 0 to 11',
  });
  expect(refusedBy(harness, () => harness.run(move(11, 9))).code).toBe('unknown-group');
  expect(refusedBy(harness, () => harness.run(move(limits.shardCountMax, 1))).code).toBe('bad-request');
  expect(refusedBy(harness, () => harness.run(move(0, 0))).code).toBe('bad-request');
  harness.ok({ kind: 'leave', gids: [3] });
  expect(refusedBy(harness, () => harness.run(move(ownedBy(harness, 1), 3))).code).toBe('group-leaving');
});

test('a redirected shard starts its next move however the open one ends', () => {
  for (const end of ['cancelled', 'done'] as const) {
    const harness = serving();
    const first = moving(harness);
    expect(harness.ok(move(first.shard, 3)).message).toBe(
      `shard ${first.shard} goes to group 3 when its open move ${first.moveId} has ended; see flotilla moves`,
    );
    expect(record(harness, first)?.intent).toMatchObject({
      moveId: first.moveId,
      target: 2,
      phase: MovePhase.cancelling,
      next: 3,
    });
    harness.ok({ kind: end, moves: [first] });
    expect(record(harness, first)).toMatchObject({
      owner: end === 'done' ? 2 : 1,
      pinned: true,
      intent: { moveId: harness.config.number, target: 3, phase: MovePhase.moving, next: 0 },
    });
    expect(harness.config.cause).toBe(
      `${end} move ${first.moveId} of shard ${first.shard}; 1 shard to go on`,
    );
  }
});

test('requesting the target of a cancelling move starts a new move after the cancellation', () => {
  const harness = serving();
  const first = moving(harness);
  harness.ok(move(first.shard, 3));
  harness.ok(move(first.shard, 2));
  expect(record(harness, first)?.intent).toMatchObject({ target: 2, phase: MovePhase.cancelling, next: 2 });
  harness.ok({ kind: 'cancelled', moves: [first] });
  expect(record(harness, first)).toMatchObject({ owner: 1, intent: { target: 2, next: 0 } });
  expect(record(harness, first)?.intent?.moveId).toBe(harness.config.number);
});

test('a shard redirected back to its target needs no new move if the cancellation is too late', () => {
  const harness = serving();
  const first = moving(harness);
  harness.ok(move(first.shard, 3));
  harness.ok(move(first.shard, 2));
  harness.ok({ kind: 'tooLate', moves: [first] });
  expect(record(harness, first)?.intent).toMatchObject({ phase: MovePhase.moving, next: 2 });
  harness.ok({ kind: 'done', moves: [first] });
  expect(record(harness, first)).toMatchObject({ owner: 2, intent: undefined });
});

test('redirecting a move past its commit point changes only the next destination', () => {
  const harness = serving();
  const first = moving(harness);
  harness.ok(move(first.shard, 3));
  harness.ok({ kind: 'tooLate', moves: [first] });
  harness.ok(move(first.shard, 1));
  expect(record(harness, first)?.intent).toMatchObject({ phase: MovePhase.moving, next: 1 });
  harness.ok(move(first.shard, 2));
  expect(record(harness, first)?.intent).toMatchObject({ phase: MovePhase.moving, next: 0 });
});

test('cancelled removes the intent in any phase and keeps the owner and epoch', () => {
  const harness = serving();
  const first = moving(harness);
  const before = record(harness, first);
  expect(harness.ok({ kind: 'cancelled', moves: [first] })).toMatchObject({ message: '1 move cancelled' });
  expect(record(harness, first)).toEqual({ ...before, intent: undefined });
  expect(harness.ok({ kind: 'cancelled', moves: [first] })).toMatchObject({ changed: false });
});

test('tooLate resumes a cancelling move and has no effect on a running one', () => {
  const harness = serving();
  const first = moving(harness);
  expect(harness.ok({ kind: 'tooLate', moves: [first] })).toMatchObject({ changed: false });
  harness.ok(control('cancel', first.moveId));
  expect(harness.ok({ kind: 'tooLate', moves: [first] })).toMatchObject({
    message: '1 move too late to stop',
  });
  expect(harness.config.cause).toBe(`too late to stop move ${first.moveId} of shard ${first.shard}`);
  expect(record(harness, first)?.intent).toMatchObject({ phase: MovePhase.moving, next: 0 });
  harness.ok({ kind: 'done', moves: [first] });
  expect(record(harness, first)).toMatchObject({ owner: 2, epoch: 2, intent: undefined });
});

test('done applies in any phase, and reports for other moves have no effect', () => {
  const harness = serving();
  const first = moving(harness);
  const config = harness.config;
  for (const kind of ['done', 'cancelled', 'tooLate'] as const) {
    for (const moveId of [first.moveId - 1, first.moveId + 1, 0]) {
      expect(harness.ok({ kind, moves: [{ ...first, moveId }] })).toMatchObject({ changed: false });
    }
    expect(refusedBy(harness, () => harness.run({ kind, moves: [{ ...first, shard: 12 }] })).code).toBe(
      'bad-request',
    );
  }
  expect(harness.config).toBe(config);
  harness.ok(control('cancel', first.moveId));
  harness.ok({ kind: 'done', moves: [first] });
  expect(record(harness, first)).toMatchObject({ owner: 2, epoch: 2, intent: undefined });
});

test('cancel applies to all shards of a move or to one of them', () => {
  const harness = serving();
  harness.ok(joinCommand({ 4: 's4 s5 s6' }));
  const moveId = harness.config.number;
  const [first, second, third] = harness.open();
  if (first === undefined || second === undefined || third === undefined)
    throw new Error('three shards move');
  harness.ok(control('cancel', moveId, second.shard));
  expect(harness.config.cause).toBe(`cancel move ${moveId} of shard ${second.shard}`);
  const phases = () => [first, second, third].map((each) => record(harness, each)?.intent?.phase);
  expect(phases()).toEqual([MovePhase.moving, MovePhase.cancelling, MovePhase.moving]);
  harness.ok(control('cancel', moveId));
  expect(phases()).toEqual([MovePhase.cancelling, MovePhase.cancelling, MovePhase.cancelling]);
  expect(harness.ok(control('cancel', moveId))).toMatchObject({ changed: false });
  harness.settleAll();
  expect(harness.sizes()).toEqual({ 1: 4, 2: 4, 3: 4, 4: 0 });
});

test('cancel clears the next destination and the pin', () => {
  const harness = serving();
  const first = moving(harness);
  harness.ok(move(first.shard, 3));
  harness.ok(control('cancel', first.moveId));
  expect(record(harness, first)).toMatchObject({
    pinned: false,
    intent: { phase: MovePhase.cancelling, next: 0 },
  });
  harness.settleAll();
  expect(record(harness, first)).toMatchObject({ owner: 1, epoch: 1 });
});

test('cancel, pause and resume refuse an unknown move and list the open ones', () => {
  const harness = serving();
  for (const kind of ['cancel', 'pause', 'resume'] as const) {
    expect(refusedBy(harness, () => harness.run(control(kind, 3))).message).toBe(
      `there is no open move 3 to ${kind}: no move is open; see flotilla moves`,
    );
  }
  const first = moving(harness);
  const other = refusedBy(harness, () => harness.run(control('cancel', first.moveId, 11)));
  expect(other).toMatchObject({ code: 'unknown-move', retry: 'never' });
  expect(other.message).toContain(`open moves: ${first.moveId}`);
});

test('a move out of a leaving group cannot be cancelled', () => {
  const harness = serving();
  harness.ok({ kind: 'leave', gids: [3] });
  const answer = refusedBy(harness, () => harness.run(control('cancel', harness.config.number)));
  expect(answer.code).toBe('group-leaving');
  expect(answer.message).toContain('join it again with its stores to keep its shards');
});

test('a cancelled first assignment is replanned immediately', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(4);
  harness.join({ 1: 's1', 2: 's2' });
  const [first] = harness.open();
  if (first === undefined) throw new Error('four shards are assigned');
  expect(harness.ok(control('cancel', 2, first.shard)).message).toContain('1 shard that nobody serves yet');
  expect(record(harness, first)?.intent).toMatchObject({ moveId: 2, phase: MovePhase.cancelling, next: 0 });
  harness.ok({ kind: 'cancelled', moves: [first] });
  expect(record(harness, first)).toMatchObject({ owner: 0, intent: { moveId: 4, target: 1, next: 0 } });
  harness.ok(control('cancel', 2));
  harness.ok({ kind: 'tooLate', moves: harness.open() });
  harness.doneAll();
  expect(harness.sizes()).toEqual({ 1: 2, 2: 2 });
});

test('a shard cancelled too late on its way to a leaving group continues to the smallest group', () => {
  const harness = serving();
  const first = moving(harness);
  // Fill group 1, so that the leave cannot return the shard to it.
  for (let count = 0; count < 3; count++) {
    const shard = ownedBy(harness, 3);
    harness.ok(move(shard, 1));
    harness.ok({ kind: 'done', moves: [{ shard, moveId: harness.config.number }] });
  }
  harness.ok({ kind: 'leave', gids: [2] });
  expect(record(harness, first)?.intent?.next).toBe(3);
  harness.ok(control('cancel', first.moveId));
  expect(record(harness, first)?.intent?.next).toBe(0);
  harness.ok({ kind: 'tooLate', moves: [first] });
  expect(record(harness, first)?.intent).toMatchObject({ phase: MovePhase.moving, target: 2, next: 3 });
  harness.settleAll();
  expect(record(harness, first)?.owner).toBe(3);
  expect(harness.config.groups.map((group) => group.gid)).toEqual([1, 3]);
});

test('pause and resume change only the paused flag and are idempotent', () => {
  const harness = serving();
  const first = moving(harness);
  const moves = record(harness, first)?.intent;
  harness.ok(control('pause', first.moveId));
  expect(record(harness, first)?.intent).toEqual({ ...moves, paused: true });
  expect(harness.ok(control('pause', first.moveId, first.shard))).toMatchObject({ changed: false });
  harness.ok(control('resume', first.moveId, first.shard));
  expect(record(harness, first)?.intent).toEqual(moves);
  expect(harness.ok(control('resume', first.moveId))).toMatchObject({ changed: false });
});

test('tooLate ends a pause, because the frozen shard is unavailable', () => {
  const harness = serving();
  const first = moving(harness);
  const before = record(harness, first);
  harness.ok(control('pause', first.moveId));
  expect(harness.ok({ kind: 'tooLate', moves: [first] })).toMatchObject({ changed: true });
  expect(record(harness, first)).toEqual(before);
});

test('a paused move that is not needed any more is cancelled', () => {
  const harness = serving();
  harness.ok(joinCommand({ 4: 's4' }));
  const moves = harness.open();
  harness.ok(control('pause', harness.config.number));
  harness.ok({ kind: 'leave', gids: [4] });
  for (const each of moves) expect(record(harness, each)?.intent?.phase).toBe(MovePhase.cancelling);
  harness.settleAll();
  expect(harness.sizes()).toEqual({ 1: 4, 2: 4, 3: 4 });
});

test('a policy update changes only the given fields, validates them and is idempotent', () => {
  const harness = serving();
  const given = { auto: undefined, moveBytesPerSecond: undefined, movesPerStore: undefined };
  const policy = (parts: Partial<Record<keyof typeof given, unknown>>) =>
    ({ kind: 'policy', ...given, ...parts }) as { readonly kind: 'policy' } & typeof given;
  expect(harness.ok(policy({}))).toMatchObject({ changed: false });
  expect(harness.config.policy).toEqual({ auto: false, moveBytesPerSecond: 4_194_304, movesPerStore: 2 });
  harness.ok(policy({ auto: true, moveBytesPerSecond: 0 }));
  expect(harness.config.cause).toBe(
    'policy: balancing by load by itself; moves as fast as it goes into a store, 2 at a time',
  );
  harness.ok(policy({ movesPerStore: limits.movesPerStoreMax }));
  harness.reload();
  expect(harness.config.policy).toEqual({ auto: true, moveBytesPerSecond: 0, movesPerStore: 64 });
  expect(harness.ok(policy({ movesPerStore: 64, auto: true }))).toMatchObject({ changed: false });
  const bad = [
    { movesPerStore: 0 },
    { movesPerStore: limits.movesPerStoreMax + 1 },
    { moveBytesPerSecond: -1 },
    { moveBytesPerSecond: 0.5 },
    { moveBytesPerSecond: 2 ** 53 },
    { auto: 1 },
  ];
  for (const parts of bad)
    expect(refusedBy(harness, () => harness.run(policy(parts))).code).toBe('bad-request');
});

test.each(['cancel', 'pause'] as const)(
  '%s of a join lists the redirected shards that it does not affect',
  (kind) => {
    const harness = new ControllerHarness();
    harness.bootstrap(64, 3);
    harness.join({ 1: 's1', 2: 's2' });
    harness.doneAll();
    const first = harness.ok(joinCommand({ 3: 's3' })).configNumber;
    const moveId = harness.ok(joinCommand({ 4: 's3' })).configNumber;
    const [one] = harness.open().filter((move) => move.moveId === moveId);
    const single = harness.group.preview({ kind, moveId, shard: one?.shard }).answer;
    expect(single.message).not.toContain('all the same');
    expect(harness.ok({ kind, moveId, shard: undefined }).message.split('\n')[1]).toBe(
      `shards 0-4 go to group 4 all the same, by move ${first}: a shard that was redirected has another move id; ` +
        'see flotilla moves',
    );
  },
);
