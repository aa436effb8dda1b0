import type { MembershipState } from '@flotilla/host';
import { newGroupRecord, type ReplicaPlace } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { nextLearnerChange } from './learner-step.ts';

const CONFIG = 10;

function place(raftId: number): ReplicaPlace {
  return { raftId, storeId: `s${raftId}`, storeIncarnation: 'a' };
}

/** Replica 1 votes, 2 was removed, 3 is a read replica and 4 is about to vote. */
const record = {
  ...newGroupRecord(1, 1, [place(1)]),
  learners: [place(3)],
  change: { id: CONFIG, add: place(4), remove: 0, cancelling: false },
  nextRaftId: 5,
};

function state(
  voters: number[],
  learners: number[],
  settledChange = 0,
  votersOutgoing: number[] = [],
): MembershipState {
  const confState = { voters, votersOutgoing, learners, learnersNext: [], autoLeave: false };
  return { confState, members: [...voters, ...learners].map(place), settledChange };
}

test.each([
  ['adds a missing read replica', state([1], []), [{ kind: 'add-learner', id: 3 }]],
  ['removes before it adds', state([1], [2]), [{ kind: 'remove', id: 2 }]],
  ['keeps an incoming replica', state([1], [3, 4]), undefined],
  ['does not demote a promoted read replica', state([1, 3], []), undefined],
  ['keeps a learner that is newer than its config', state([1], [5]), undefined],
  ['waits for the config of the last settled change', state([1], [], CONFIG + 1), undefined],
  ['waits for the end of a joint configuration', state([1, 4], [], 0, [1]), undefined],
])('a leader %s', (_title, membership, changes) => {
  expect(nextLearnerChange(record, CONFIG, membership)?.changes).toEqual(changes);
});
