import { limits } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { CatchUpRounds } from './catch-up-rounds.ts';

const MIB = 1_048_576;

interface Race {
  readonly opened: number;
  /** The copy rate and the unthrottled write rate, in bytes per second. */
  readonly rate: number;
  readonly writes: number;
  /** Backlog bytes added per command byte. */
  readonly weight?: number;
}

/** Simulates writers that obey their limit. Returns the lowest limit and the backlog after two minutes. */
function race(rounds: CatchUpRounds, { opened, rate, writes, weight = 1 }: Race) {
  let open = opened;
  let lowest = Number.POSITIVE_INFINITY;
  let limit = lowest;
  for (let now = 0; now < 120_000 && open > limits.freezeBytes / 2; now += 100) {
    const taken = Math.min(open, rate / 10);
    rounds.recordBacklog(open, now);
    rounds.recordApplied(taken);
    // The source receives the limit every two seconds.
    if (now % 2_000 === 0) limit = rounds.writeLimit ?? limit;
    lowest = Math.min(lowest, limit);
    open = Math.min(opened, open + (weight * Math.min(writes, limit)) / 10 - taken);
  }
  return { lowest, open };
}

test('a copy that is faster than its writers never throttles them', () => {
  const rounds = new CatchUpRounds();
  race(rounds, { opened: 40 * MIB, rate: 10 * MIB, writes: 2 * MIB });
  expect(rounds.writeLimit).toBeUndefined();
});

test('limits writers to half the copy rate if three rounds do not halve the backlog', () => {
  const { lowest, open } = race(new CatchUpRounds(), { opened: 4 * MIB, rate: 2 * MIB, writes: 2 * MIB });
  expect(lowest / MIB).toBeCloseTo(1, 1);
  expect(open).toBeLessThan(limits.freezeBytes);
});

test('short rounds do not lower a limit that the source has not received yet', () => {
  const rounds = new CatchUpRounds();
  const changes: [atMs: number, limit: number | undefined][] = [];
  for (let now = 0; now < 5_000; now += 125) {
    const before = rounds.writeLimit;
    rounds.recordBacklog(MIB, now);
    rounds.recordApplied(MIB);
    if (rounds.writeLimit !== before) changes.push([now, rounds.writeLimit]);
  }
  expect(changes).toEqual([
    [375, 4 * MIB],
    [4_375, 2 * MIB],
  ]);
});

test('throttles writers with 1000x amplification just enough for the copy to catch up', () => {
  const rate = 4 * MIB;
  const { lowest, open } = race(new CatchUpRounds(), {
    opened: 8 * MIB,
    rate,
    writes: 20_000,
    weight: 1_000,
  });
  expect(open).toBeLessThan(limits.freezeBytes);
  expect(1_000 * lowest).toBeGreaterThan(rate / 8);
});

test('a backlog small enough to freeze never causes throttling', () => {
  const rounds = new CatchUpRounds();
  race(rounds, { opened: limits.freezeBytes, rate: MIB, writes: MIB });
  expect(rounds.writeLimit).toBeUndefined();
});

test('writers stay throttled for the rest of the copy', () => {
  const rounds = new CatchUpRounds();
  race(rounds, { opened: 4 * MIB, rate: 2 * MIB, writes: 4 * MIB });
  expect(rounds.writeLimit).toBeGreaterThan(0);
  race(rounds, { opened: 4 * MIB, rate: 2 * MIB, writes: 0 });
  expect(rounds.writeLimit).toBeGreaterThan(0);
  rounds.restart();
  expect(rounds.writeLimit).toBeGreaterThan(0);
});

test('a third attempt throttles writers from the first page', () => {
  const rounds = new CatchUpRounds();
  rounds.throttleWriters(4 * MIB);
  expect(rounds.writeLimit).toBe(2 * MIB);
  // A paused copy measures a rate of zero, which does not reflect its capacity.
  rounds.throttleWriters(0);
  expect(rounds.writeLimit).toBe(limits.importPieceBytes / 2);
});

test.each([
  ['outpaced the copy get an eighth of their limit', [8, 40], 1 / 16],
  ['were slower than the copy keep their limit', [64, 60], 1 / 2],
  ['ran while the copy was idle keep their limit', [], 1 / 2],
])('on a further restart, writers that %s', (_, opens, share) => {
  const rounds = new CatchUpRounds();
  rounds.throttleWriters(4 * MIB);
  for (const open of opens) rounds.recordBacklog(open * MIB, 0);
  rounds.throttleWriters(4 * MIB);
  expect(rounds.writeLimit).toBe(4 * MIB * share);
});
