import { limits } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { Rounds } from './rounds.ts';

const MIB = 1_048_576;

interface Race {
  readonly opened: number;
  /** Bytes a second that the copy takes, and those of the commands that writers would send. */
  readonly rate: number;
  readonly writes: number;
  /** What one byte of a command opens. */
  readonly weight?: number;
}

/** Writers keep to their limit. Returns the lowest one, and what is open after two minutes. */
function race(rounds: Rounds, { opened, rate, writes, weight = 1 }: Race) {
  let open = opened;
  let lowest = Number.POSITIVE_INFINITY;
  let limit = lowest;
  for (let now = 0; now < 120_000 && open > limits.freezeBytes / 2; now += 100) {
    const taken = Math.min(open, rate / 10);
    rounds.told(open, now);
    rounds.took(taken);
    // The source hears of it every other second.
    if (now % 2_000 === 0) limit = rounds.writersMax ?? limit;
    lowest = Math.min(lowest, limit);
    open = Math.min(opened, open + (weight * Math.min(writes, limit)) / 10 - taken);
  }
  return { lowest, open };
}

test('a copy that is faster than its writers never holds them back', () => {
  const rounds = new Rounds();
  race(rounds, { opened: 40 * MIB, rate: 10 * MIB, writes: 2 * MIB });
  expect(rounds.writersMax).toBeUndefined();
});

test('three rounds that do not halve what is open hold the writers below half of what the last one took', () => {
  const { lowest, open } = race(new Rounds(), { opened: 4 * MIB, rate: 2 * MIB, writes: 2 * MIB });
  expect(lowest / MIB).toBeCloseTo(1, 1);
  expect(open).toBeLessThan(limits.freezeBytes);
});

test('short rounds do not lower a limit that the source has not heard of yet', () => {
  const rounds = new Rounds();
  const changes: [atMs: number, limit: number | undefined][] = [];
  for (let now = 0; now < 5_000; now += 125) {
    const before = rounds.writersMax;
    rounds.told(MIB, now);
    rounds.took(MIB);
    if (rounds.writersMax !== before) changes.push([now, rounds.writersMax]);
  }
  expect(changes).toEqual([
    [375, 4 * MIB],
    [4_375, 2 * MIB],
  ]);
});

test('writers whose commands open a thousand times their bytes are held back until the copy wins, and little further', () => {
  const rate = 4 * MIB;
  const { lowest, open } = race(new Rounds(), { opened: 8 * MIB, rate, writes: 20_000, weight: 1_000 });
  expect(open).toBeLessThan(limits.freezeBytes);
  expect(1_000 * lowest).toBeGreaterThan(rate / 8);
});

test('what fits a freeze is never too much, however long it stays open', () => {
  const rounds = new Rounds();
  race(rounds, { opened: limits.freezeBytes, rate: MIB, writes: MIB });
  expect(rounds.writersMax).toBeUndefined();
});

test('writers that were held back stay so while the copy goes on', () => {
  const rounds = new Rounds();
  race(rounds, { opened: 4 * MIB, rate: 2 * MIB, writes: 4 * MIB });
  expect(rounds.writersMax).toBeGreaterThan(0);
  race(rounds, { opened: 4 * MIB, rate: 2 * MIB, writes: 0 });
  expect(rounds.writersMax).toBeGreaterThan(0);
  rounds.restart();
  expect(rounds.writersMax).toBeGreaterThan(0);
});

test('a third attempt holds them back from its first page on', () => {
  const rounds = new Rounds();
  rounds.holdWriters(4 * MIB);
  expect(rounds.writersMax).toBe(2 * MIB);
  // A copy that was paused has taken nothing in, which says nothing of what it can.
  rounds.holdWriters(0);
  expect(rounds.writersMax).toBe(limits.importPieceBytes / 2);
});

test.each([
  ['outran it all the same get an eighth', [8, 40], 1 / 16],
  ['were losing keep what they have', [64, 60], 1 / 2],
  ['had no copy to race with keep what they have', [], 1 / 2],
])('when it has to begin yet again, writers that %s', (_, opens, share) => {
  const rounds = new Rounds();
  rounds.holdWriters(4 * MIB);
  for (const open of opens) rounds.told(open * MIB, 0);
  rounds.holdWriters(4 * MIB);
  expect(rounds.writersMax).toBe(4 * MIB * share);
});
