import { expect, test } from 'vitest';
import type { MoveOrder } from '../move-order.ts';
import { admitMoves, type Candidate, concurrentMoves } from './admission.ts';

const calm = { isUrgent: false, isStalled: false };

function candidate(
  fields: Partial<Candidate> = {},
  order: Partial<Pick<MoveOrder, 'source' | 'isPaused' | 'isCancelling'>> = {},
): Candidate {
  const whole = { moveId: 1, shard: 0, source: 1, target: 2, epoch: 2, isPaused: false, isCancelling: false };
  return { order: { ...whole, ...order }, isRunning: false, isBegun: false, ...calm, ...fields };
}

test('admits moves in order up to the limit', () => {
  const all = [candidate(), candidate(), candidate()];
  expect(admitMoves(all, 2)).toEqual(['runs', 'runs', 'full']);
});

test('running moves take priority over queued ones, regardless of order', () => {
  const all = [candidate(), candidate({ isRunning: true }), candidate({ isRunning: true })];
  expect(admitMoves(all, 2)).toEqual(['full', 'runs', 'runs']);
  expect(admitMoves(all, 1)).toEqual(['full', 'runs', 'full']);
});

test('partially copied moves take priority after running ones', () => {
  const begun = candidate({ isBegun: true });
  expect(admitMoves([candidate(), begun, candidate()], 1)).toEqual(['full', 'runs', 'full']);
  expect(admitMoves([candidate(), begun, candidate({ isRunning: true })], 1)).toEqual([
    'full',
    'full',
    'runs',
  ]);
  expect(admitMoves([candidate(), begun, candidate()], 2)).toEqual(['runs', 'runs', 'full']);
});

test('a move that may be past its freeze ignores the limit, pauses and cancellation', () => {
  const urgent = { isUrgent: true };
  const all = [
    candidate({ isRunning: true }),
    candidate(urgent),
    candidate(urgent, { isPaused: true }),
    candidate(urgent, { isCancelling: true }),
  ];
  expect(admitMoves(all, 1)).toEqual(['runs', 'runs', 'runs', 'runs']);
});

test('paused and cancelling moves are suspended and occupy no slot', () => {
  const all = [
    candidate({ isRunning: true }, { isPaused: true }),
    candidate({}, { isCancelling: true }),
    candidate(),
  ];
  expect(admitMoves(all, 1)).toEqual(['suspended', 'suspended', 'runs']);
});

test('a stalled move occupies no slot and blocks other moves from its source', () => {
  const all = [
    candidate({ isRunning: true, isStalled: true }, { source: 7 }),
    candidate({}, { source: 7 }),
    candidate({}, { source: 8 }),
    candidate({}, { source: 9 }),
  ];
  expect(admitMoves(all, 1)).toEqual(['runs', 'source-stalled', 'runs', 'full']);
});

test('a suspended move does not mark its source as stalled', () => {
  const all = [
    candidate({ isRunning: true, isUrgent: true, isStalled: true }, { isPaused: true }),
    candidate(),
  ];
  expect(admitMoves(all, 1)).toEqual(['runs', 'runs']);
});

test.each([
  [undefined, 0, 2],
  [100_000_000, 0, 2],
  [262_144, 0, 16],
  [262_144, 1_048_576, 4],
  [262_144, 1, 2],
])('moves shards of %s bytes at a rate limit of %d, %d at a time', (shardBytes, bytesPerSecond, count) => {
  expect(concurrentMoves(shardBytes, { stepBytes: 262_144, bytesPerSecond })).toBe(count);
});
