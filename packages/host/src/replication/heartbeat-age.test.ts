import { EMPTY_BYTES } from '@flotilla/base';
import { describe, expect, test } from 'vitest';
import { HeartbeatAge } from './heartbeat-age.ts';

/** A follower that receives rounds. Each heartbeat confirms the response to round `answered`. */
function follower() {
  const age = new HeartbeatAge();
  const beat = {
    group: { gid: 1, incarnation: 1 },
    from: 2,
    to: 1,
    commit: 7,
    leaderCommit: 7,
    quiesceAt: 0,
    context: EMPTY_BYTES,
  };
  return (round: number, answered: number, now: number, term = 1): number =>
    age.sentAfter({ ...beat, term, answered }, round, now);
}

describe('the lower bound on the send time of a heartbeat', () => {
  test('is the receive time of the newest confirmed round', () => {
    const receive = follower();
    expect(receive(1, 0, 1_000)).toBe(Number.NEGATIVE_INFINITY);
    expect(receive(2, 1, 1_050)).toBe(1_000);
    expect(receive(3, 2, 1_100)).toBe(1_050);
  });

  test('does not advance for heartbeats queued in the socket of a paused process', () => {
    const receive = follower();
    receive(1, 0, 1_000);
    receive(2, 1, 1_050);
    for (let round = 3; round < 50; round++) expect(receive(round, 2, 9_000)).toBe(1_050);
    expect(receive(50, 3, 9_010)).toBe(9_000);
  });

  test('advances on a slow link with several rounds in flight', () => {
    const receive = follower();
    receive(1, 0, 1_000);
    for (const round of [2, 3, 4]) receive(round, 0, 1_000 + 50 * round);
    expect(receive(5, 1, 1_250)).toBe(1_000);
    expect(receive(6, 3, 1_300)).toBe(1_000);
    expect(receive(7, 5, 1_350)).toBe(1_250);
  });

  test('resets for a new leader, whose round numbers may be lower', () => {
    const receive = follower();
    receive(900, 0, 1_000);
    receive(901, 900, 1_050);
    expect(receive(5, 0, 1_100, 2)).toBe(Number.NEGATIVE_INFINITY);
    expect(receive(6, 5, 1_150, 2)).toBe(1_100);
  });
});
