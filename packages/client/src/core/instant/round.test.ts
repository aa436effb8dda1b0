import { runTask, type Start } from '@flotilla/base';
import { expect, test } from 'vitest';
import { failure } from '../failure.ts';
import type { Answer } from './group-call.ts';
import { holdAndConfirm } from './round.ts';

interface Report {
  readonly shards: readonly { shard: number; revision: number; frozenBy?: number }[];
  readonly imports?: readonly { shard: number; moveId: number }[];
}

/** The reports of the groups 1 and 2. Undefined is a group that does not answer. */
type Step = readonly [Report | undefined, Report | undefined];

const serving = (shard: number, revision = 5): Report => ({ shards: [{ shard, revision }] });
const frozen: Report = { shards: [{ shard: 0, revision: 5, frozenBy: 9 }] };
const importing = (moveId: number): Report => ({ shards: [], imports: [{ shard: 0, moveId }] });
const empty: Report = { shards: [] };

function answerOf(step: Step, gid: number): Start<Answer<Report>> {
  const value = step[gid - 1];
  return (done) => done(value === undefined ? { failure: failure('unavailable', 'down') } : { value });
}

test.each<[string, Step, Step, (number | string)[]]>([
  ['no write', [serving(0), serving(1)], [serving(0), serving(1)], [0, 1]],
  ['a write', [serving(0), serving(1)], [serving(0), serving(1, 6)], [0, 1, 'changed']],
  ['a shard that was not held', [serving(0), empty], [serving(0), serving(1)], [0, 1, 'changed']],
  ['a group that was not held', [serving(0), undefined], [serving(0), serving(1)], [0, 'down']],
  ['a frozen shard', [frozen, importing(9)], [frozen, importing(9)], [0]],
  ['a frozen shard whose import has ended', [frozen, importing(9)], [frozen, empty], []],
  ['a frozen shard of another move', [frozen, importing(8)], [frozen, importing(8)], []],
])('a round with %s', (_, held, confirmed, expected) => {
  const results: unknown[] = [];
  const round = holdAndConfirm([1, 2], {
    hold: (gid) => answerOf(held, gid),
    confirm: (gid) => answerOf(confirmed, gid),
    positionOf: ({ revision }) => `${revision}`,
  });
  runTask(round, {
    done: ({ confirmed: { copies, failures }, change }) =>
      results.push([
        ...copies.map(({ shard }) => shard),
        ...failures.map(({ message }) => message),
        ...(change === undefined ? [] : ['changed']),
      ]),
  });
  expect(results).toEqual([expected]);
});
