import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, sabotagesOf } from './sabotage.ts';
import { moving, wiped } from './worlds.ts';

const keeper = changeOf('store/placement/replica-reconciler.ts');
const line = changeOf('host/replica/membership.ts');
const replacements = changeOf('controller/membership/replacements.ts');
const step = changeOf('store/placement/member-step.ts');

const rows: readonly Row[] = [
  [
    'raft-id-given-twice',
    'every new replica of a group has a raft id that none had before',
    ['replica identity', 'membership', 'no error', 'liveness'],
    moving,
    replacements('    nextRaftId: nextRaftId + 1,', '    nextRaftId: Math.max(4, nextRaftId),'),
  ],
  [
    'reported-while-it-learns',
    'a new replica is reported as a member when the log of the group says so',
    ['membership', 'liveness', 'durability'],
    moving,
    step(
      '  if (!isCaughtUp(view)) return WAIT;\n',
      "  if (isCaughtUp(view)) return { kind: 'report', command: 'membersChanged' };\n",
    ),
  ],
  [
    'taken-back-too-late',
    'a replacement that is past its point of no return ends as one',
    ['membership', 'liveness', 'durability', 'no error'],
    moving,
    step(
      "command: isVoter ? 'membersChanged' : 'membersUnchanged'",
      "command: isVoter && !cancelling ? 'membersChanged' : 'membersUnchanged'",
    ),
  ],
  [
    'newcomer-removed',
    'a replica that is to become a member is kept, though it is none yet',
    ['liveness'],
    moving,
    keeper(
      '  return change === undefined ? replicas : [...replicas, change.add];',
      '  return change === undefined ? replicas : replicas;',
    ),
  ],
  [
    'lost-disk-not-made-good',
    'a store that lost its disk gets new replicas in place of the old ones',
    ['liveness'],
    wiped,
    replacements('?.incarnation !== place.storeIncarnation;', "?.incarnation === '';"),
  ],
  [
    'members-without-places',
    'where a new member runs is part of the replicated state',
    ['no error', 'liveness'],
    moving,
    line('[...this.#state.members, ...places].map', '[...this.#state.members].map'),
  ],
];

/** Who belongs to a group, and when. */
export const members: readonly Sabotage[] = sabotagesOf(rows);
