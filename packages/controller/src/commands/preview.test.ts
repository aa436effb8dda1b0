import { expect, test } from 'vitest';
import { movesBetween } from '../planner/intents.ts';
import { ControllerHarness, joinCommand } from '../testing/harness.ts';

function serving(): ControllerHarness {
  const harness = new ControllerHarness();
  harness.bootstrap(12, 3);
  harness.ok(joinCommand({ 1: 's1', 2: 's2' }));
  harness.doneAll();
  return harness;
}

test('a preview changes nothing and matches the effect of the command', () => {
  const harness = serving();
  const before = harness.config;
  const rows = harness.state();
  const preview = harness.group.preview(joinCommand({ 3: 's3' }));
  expect(harness.config).toBe(before);
  expect(harness.state()).toEqual(rows);
  expect(preview.answer).toEqual({
    ok: true,
    configNumber: 3,
    changed: true,
    message: 'group 3 founded on s3\n4 shards move to group 3; see flotilla moves',
  });
  expect(preview.moves).toHaveLength(4);
  for (const { shard, from, to } of preview.moves) {
    expect([before.shards[shard]?.owner, 3]).toEqual([from, to]);
  }
  harness.ok(joinCommand({ 3: 's3' }));
  expect(movesBetween(before, harness.config)).toEqual(preview.moves);
});

test('a preview reports refusals, no-ops and malformed commands', () => {
  const harness = serving();
  expect(harness.group.preview({ kind: 'leave', gids: [9] })).toMatchObject({
    answer: { ok: false, code: 'unknown-group' },
    moves: [],
  });
  expect(harness.group.preview(joinCommand({ 1: 's1' }))).toMatchObject({
    answer: { changed: false },
    moves: [],
  });
  expect(harness.group.preview({ kind: 'leave', gids: [0] })).toMatchObject({
    answer: { ok: false, code: 'bad-request' },
    moves: [],
  });
  expect(new ControllerHarness().group.preview(joinCommand({ 1: 's1' }))).toMatchObject({
    answer: { ok: false, code: 'not-founded', retry: 'backoff' },
  });
});

test('unassigned shards move from group 0, and shards that stay with their owner are omitted', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(2, 3);
  expect(harness.group.preview(joinCommand({ 1: 's1' })).moves).toEqual([
    { shard: 0, from: 0, to: 1 },
    { shard: 1, from: 0, to: 1 },
  ]);
  harness.ok(joinCommand({ 1: 's1' }));
  harness.doneAll();
  harness.ok(joinCommand({ 2: 's2' }));
  expect(harness.group.preview({ kind: 'leave', gids: [2] }).moves).toEqual([]);
});

test('movesBetween reports changes of home, not the progress of moves', () => {
  const harness = serving();
  const before = harness.config;
  harness.ok(joinCommand({ 3: 's3' }));
  const joined = harness.config;
  harness.ok({ kind: 'pause', moveId: joined.number, shard: undefined });
  expect(movesBetween(joined, harness.config)).toEqual([]);
  harness.ok({ kind: 'done', moves: harness.open().slice(0, 1) });
  expect(movesBetween(joined, harness.config)).toEqual([]);
  expect(movesBetween(before, harness.config)).toHaveLength(3);
});
