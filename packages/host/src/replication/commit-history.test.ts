import { expect, test } from 'vitest';
import { hostTuning } from '../tuning.ts';
import { CommitHistory } from './commit-history.ts';

/** A leader that commits one entry between two ticks. */
function leader() {
  const raft = { term: 1, commitIndex: 100, lastIndex: 0 };
  const history = new CommitHistory(raft, hostTuning);
  const tick = (): void => {
    history.tick();
    raft.commitIndex++;
  };
  for (let at = 0; at < 20; at++) tick();
  return { raft, trail: history, tick };
}

test('a follower 250 ms behind always keeps up, and one more than 500 ms behind never does', () => {
  const { raft, trail: history, tick } = leader();
  for (let at = 0; at < 20; at++) {
    tick();
    expect([5, 11].map((ticks) => history.keepsUp(raft.commitIndex - ticks))).toEqual([true, false]);
  }
});

test('samples from an earlier term are ignored', () => {
  const { raft, trail: history, tick } = leader();
  Object.assign(raft, { term: 3, commitIndex: 1_000 });
  for (let at = 0; at < 5; at++) {
    expect([1_000, 999].map((match) => history.keepsUp(match))).toEqual([true, false]);
    tick();
  }
});
