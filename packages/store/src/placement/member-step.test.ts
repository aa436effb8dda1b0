import type { ConfState } from '@flotilla/base';
import type { ProgressView } from '@flotilla/raft';
import { describe, expect, test } from 'vitest';
import { type MemberView, nextMemberStep } from './member-step.ts';

const place = (raftId: number) => ({ raftId, storeId: `s${raftId}`, storeIncarnation: 'i' });
const ordered = { id: 9, add: place(4), remove: 3, cancelling: false };
const stable: ConfState = {
  voters: [1, 2, 3],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
};
const progress: ProgressView = {
  state: 'replicate',
  match: 100,
  next: 101,
  isLearner: true,
  paused: false,
  pendingSnapshot: 0,
  recentActive: true,
  inflightCount: 0,
  inflightFull: false,
};

function view(conf: Partial<ConfState>, rest: Partial<MemberView> = {}, settledChange = 0): MemberView {
  const confState = { ...stable, ...conf };
  const ids = new Set([...confState.voters, ...confState.votersOutgoing, ...confState.learners]);
  const members = [...ids].sort((left, right) => left - right).map(place);
  const state = { confState, members, settledChange };
  return { leaderId: 1, state, isPending: false, keepsUp: () => true, progress, ...rest };
}

/** Summarizes the next step as text. */
function stepText(change: typeof ordered, seen: MemberView): string {
  const step = nextMemberStep(change, seen);
  if (step.kind === 'report') return step.command;
  if (step.kind !== 'propose') return step.kind;
  const text = step.change.changes.map(({ kind, id }) => `${kind} ${id}`).join(', ');
  return step.change.transition === 'auto' ? text : `${step.change.transition}: ${text}`;
}

const learning = { learners: [4] };
const swapped = { voters: [1, 2, 4] };
const cancelled = { ...ordered, cancelling: true };

describe('a replacement continues from the replicated state alone', () => {
  test.each([
    ['the new replica becomes a learner', ordered, view({}), 'add-learner 4'],
    [
      'the learner and the old voter are swapped in one change',
      ordered,
      view(learning),
      'joint-implicit: add-voter 4, remove 3',
    ],
    [
      'waits during the joint configuration',
      ordered,
      view({ ...swapped, votersOutgoing: [1, 2, 3] }),
      'wait',
    ],
    ['proposes a settling entry after the swap', ordered, view(swapped), 'update 0'],
    ['reports only after the settling entry', ordered, view(swapped, {}, 9), 'membersChanged'],
    ['one change at a time', ordered, view({}, { isPending: true }), 'wait'],
    ['ignores a change that is older than the state of the group', ordered, view(swapped, {}, 12), 'wait'],
  ])('%s', (_, change, seen, expected) => {
    expect(stepText(change, seen)).toBe(expected);
  });

  test.each([
    ['removing the learner settles the change', view(learning), 'remove 4'],
    ['settles even without a learner, so that no other leader starts the change', view({}), 'update 0'],
    ['reports after the settling entry', view({}, {}, 9), 'membersUnchanged'],
    ['a new voter stays: it is too late', view(swapped), 'update 0'],
    ['reports a change that completed anyway', view(swapped, {}, 9), 'membersChanged'],
  ])('cancelled: %s', (_, seen, expected) => {
    expect(stepText(cancelled, seen)).toBe(expected);
  });
});

describe('a learner is not promoted', () => {
  test('before it has caught up', () => {
    expect(stepText(ordered, view(learning, { keepsUp: (match) => match >= 100 }))).toMatch(/add-voter/);
    expect(stepText(ordered, view(learning, { keepsUp: (match) => match >= 101 }))).toBe('wait');
  });

  test.each([{ state: 'snapshot' as const }, { state: 'probe' as const }, { recentActive: false }])(
    'while it is %o',
    (change) => {
      expect(stepText(ordered, view(learning, { progress: { ...progress, ...change } }))).toBe('wait');
    },
  );

  test('while the leader has no progress for it', () => {
    expect(stepText(ordered, view(learning, { progress: undefined }))).toBe('wait');
  });
});

test('an outgoing leader transfers leadership first unless it is the only voter', () => {
  expect(stepText(ordered, view(learning, { leaderId: 3 }))).toBe('hand-away');
  const alone = { ...ordered, remove: 1 };
  expect(stepText(alone, view({ voters: [1], learners: [4] }))).toBe('joint-implicit: add-voter 4, remove 1');
});
