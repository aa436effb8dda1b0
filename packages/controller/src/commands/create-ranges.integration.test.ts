import { utf8Encode, Writer } from '@flotilla/base';
import { limits, readConfig, writeConfig } from '@flotilla/wire';
import { BOUNDARY_BYTES_MAX, keyRule } from '@flotilla/wire/internal/extent';
import { newRanges } from '@flotilla/wire/internal/range-creation';
import { expect, test } from 'vitest';
import { ControllerHarness, refusedBy, storeRecord } from '../testing/harness.ts';
import type { ControllerCommand } from './command.ts';
import type { CreateRangesCommand } from './create-ranges.ts';

const MOVE: ControllerCommand = { kind: 'move', shard: 0, gid: 2 };
const SPLIT: ControllerCommand = { kind: 'splitShard', shard: 0, depth: 1, rule: keyRule(utf8Encode('a')) };

function cluster(): ControllerHarness {
  const harness = new ControllerHarness();
  harness.ok({
    kind: 'found',
    clusterId: 'c1',
    shardCount: 1,
    replicas: [{ raftId: 1, storeId: 's1', storeIncarnation: 's1-a' }],
    stores: [storeRecord('s1')],
    format: 6,
    layout: 'range',
  });
  harness.join({ 1: 's1', 2: 's1' });
  harness.doneAll();
  return harness;
}

/** Each key splits the last shard. */
function create({ config }: ControllerHarness, keys: readonly string[], gid = 2): CreateRangesCommand {
  const origins = keys.map((key, at) => ({
    parent: config.shards.length - 1 + at,
    rule: keyRule(utf8Encode(key)),
  }));
  const ranges = newRanges.encode({ origins, owners: keys.map(() => gid) });
  return { kind: 'createRanges', ifConfig: config.number, backupId: 'b', ranges };
}

function refusal(harness: ControllerHarness, command: ControllerCommand): string {
  return refusedBy(harness, () => harness.run(command)).code;
}

test('it needs valid ranges, a cluster at rest and the latest config', () => {
  const harness = cluster();
  const malformed = { ...create(harness, ['m']), ranges: Uint8Array.of(1) };
  for (const command of [create(harness, ['m', 'a']), create(harness, ['m'], 3), malformed])
    expect(refusal(harness, command)).toBe('bad-request');
  const delayed = create(harness, ['m']);
  harness.ok(MOVE);
  expect(refusal(harness, create(harness, ['m']))).toBe('moves-open');
  harness.doneAll();
  expect(harness.ok(delayed).changed).toBe(false);
  harness.ok({ kind: 'recordRole', role: 'demoted', claim: 1, shardCount: 0 });
  expect(refusal(harness, create(harness, ['m']))).toBe('bad-request');
});

test('it excludes moves and splits until every group has reported', () => {
  const harness = cluster();
  harness.ok(create(harness, ['m']));
  const id = harness.config.number;
  harness.ok({ kind: 'rangesCreated', id, gid: 1 });
  harness.ok({ kind: 'rangesCreated', id: id - 1, gid: 2 });
  for (const command of [MOVE, SPLIT, { kind: 'leave', gids: [2] } as const, create(harness, ['t'])])
    expect(refusal(harness, command)).toBe('split-open');
  harness.ok({ kind: 'rangesCreated', id, gid: 2 });
  expect(harness.ok(SPLIT).changed).toBe(true);
});

test('it creates the most shards with the longest boundaries, and no further one', () => {
  const harness = cluster();
  const keys = Array.from({ length: limits.shardCountMax }, (_, at) =>
    String(at).padStart(BOUNDARY_BYTES_MAX, '0'),
  );
  expect(refusal(harness, create(harness, keys))).toBe('bad-request');
  harness.ok(create(harness, keys.slice(1)));
  const out = new Writer();
  writeConfig(out, harness.config);
  expect(readConfig(out.take()).shards).toHaveLength(limits.shardCountMax);
});
