import { DecodeError } from '@flotilla/base';
import { type MoveProgress, moveStates } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { movesReport } from './moves-report.ts';

const plain: MoveProgress = {
  moveId: 7,
  shard: 4095,
  source: 0,
  target: 2,
  state: 'waiting',
  bytes: 1,
  totalBytes: 2,
  bytesPerSecond: 3,
  etaMs: undefined,
  pauseMs: undefined,
  ageMs: 4,
  problem: '',
};

test('moves in every state and the led groups survive a round trip', () => {
  const moves = moveStates.map((state, at) => {
    const odd = at % 2 === 1;
    return { ...plain, state, etaMs: odd ? at : undefined, pauseMs: odd ? undefined : at, problem: `${at}` };
  });
  const report = { moves, leads: [0, 1, 4_294_967_294] };
  expect(movesReport.decode(movesReport.encode(report))).toEqual(report);
});

test('a move without optional fields is not mistaken for a truncated one', () => {
  const report = { moves: [plain, { ...plain, shard: 0 }], leads: [] };
  expect(movesReport.decode(movesReport.encode(report))).toEqual(report);
});

test('a long reason is truncated to well-formed text', () => {
  const problem = `${'x'.repeat(299)}\u{1f600}`;
  const [move] = movesReport.decode(movesReport.encode({ moves: [{ ...plain, problem }], leads: [] })).moves;
  expect(move?.problem).toBe(`${'x'.repeat(299)}\ufffd`);
});

test('a truncated or corrupted report throws only DecodeError', () => {
  const bytes = movesReport.encode({ moves: [plain, { ...plain, etaMs: 9 }], leads: [1] });
  for (let at = 0; at < bytes.length; at++) {
    expect(() => movesReport.decode(bytes.subarray(0, at))).toThrow(DecodeError);
    const flipped = bytes.slice();
    flipped[at] = (flipped[at] as number) ^ 0xff;
    try {
      movesReport.decode(flipped);
    } catch (cause) {
      expect(cause).toBeInstanceOf(DecodeError);
    }
  }
});
