import { must, utf8Encode } from '@flotilla/base';
import { DEPTH_MAX, HASH_RULE, keyRule } from '@flotilla/wire/internal/extent';
import { mergeObstacle, rulesAfterMerge } from '@flotilla/wire/internal/merged-config';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import { describe, expect, test } from 'vitest';
import { controllerLimits } from '../format.ts';
import { encodeLoads } from '../planner/loads.ts';
import { ControllerHarness, joinCommand, refusedBy, storeRecord } from '../testing/harness.ts';
import type { BootstrapCommand } from './bootstrap.ts';
import type { ControllerCommand } from './command.ts';
import type { PolicyCommand } from './policy.ts';
import type { SplitShardCommand } from './split.ts';

const FOUND: BootstrapCommand = {
  kind: 'found',
  clusterId: 'c1',
  shardCount: 1,
  replicas: [{ raftId: 1, storeId: 's1', storeIncarnation: 's1-a' }],
  stores: [storeRecord('s1')],
  format: 5,
  layout: 'range',
};

/** Group 1 owns the only shard, and group 2 is empty. */
function cluster(found: Partial<BootstrapCommand> = {}): ControllerHarness {
  const harness = new ControllerHarness();
  harness.ok({ ...FOUND, ...found });
  harness.join({ 1: 's1', 2: 's1' });
  harness.doneAll();
  return harness;
}

function at(key: string, shard = 0, depth = 0): SplitShardCommand {
  return { kind: 'splitShard', shard, depth, rule: keyRule(utf8Encode(key)) };
}

function end(harness: ControllerHarness, hasSplit = true): void {
  harness.ok({ kind: 'splitEnded', id: must(harness.config.extensions?.split, 'a split').id, hasSplit });
}

function split(harness: ControllerHarness, command: SplitShardCommand): void {
  harness.ok(command);
  end(harness);
}

function policy(extensions: NonNullable<PolicyCommand['extensions']>): PolicyCommand {
  return {
    kind: 'policy',
    auto: undefined,
    moveBytesPerSecond: undefined,
    movesPerStore: undefined,
    extensions,
  };
}

function refusal(harness: ControllerHarness, command: ControllerCommand): string {
  return refusedBy(harness, () => harness.run(command)).code;
}

test('the layout is set once, and only in format 5', () => {
  const harness = cluster();
  expect(harness.config).toMatchObject({ origins: [], policy: { autoSplit: true } });
  split(harness, at('m'));
  expect(harness.ok(FOUND).changed).toBe(false);
  expect(refusal(harness, { ...FOUND, layout: undefined })).toBe('other-cluster');
  expect(refusal(new ControllerHarness(), { ...FOUND, shardCount: 2 })).toBe('bad-request');
  expect(cluster({ format: 4 }).state()).toEqual(cluster({ format: 4, layout: undefined }).state());
});

test('each layout refuses the commands of the other', () => {
  expect(refusal(cluster(), { kind: 'doubleShards', from: 1 })).toBe('wrong-layout');
  for (const command of [at('m'), policy({ autoSplit: true }), policy({ splitBytes: 4_096 })])
    expect(refusal(cluster({ layout: 'hash' }), command)).toBe('wrong-layout');
});

test('only the report with its ID ends a split, and a cancelled number is reused', () => {
  const harness = cluster();
  const id = harness.ok(at('m')).configNumber;
  expect(harness.ok(at('m')).changed).toBe(false);
  expect(refusal(harness, at('n'))).toBe('split-open');
  for (const changed of [true, false]) expect(harness.ok({ kind: 'cancelSplit', id }).changed).toBe(changed);
  expect(refusal(harness, at('m'))).toBe('split-open');
  end(harness, false);
  harness.ok(at('n'));
  expect(harness.ok({ kind: 'splitEnded', id, hasSplit: true }).changed).toBe(false);
  expect(harness.ok({ kind: 'cancelSplit', id }).changed).toBe(false);
  end(harness);
  const half = { owner: 1, epoch: 2 };
  expect(harness.config).toMatchObject({
    shards: [half, half],
    origins: [{ parent: 0, rule: at('n').rule }],
  });
  expect(harness.ok(at('m')).changed).toBe(false);
});

test('a split that does not fit the map is refused', () => {
  const harness = cluster();
  split(harness, at('m'));
  split(harness, { ...at('', 0, 1), rule: HASH_RULE });
  for (const command of [at('m', 1), at('a', 1), at('x{t}y', 1), at('c', 2)])
    expect(refusal(harness, command)).toBe('cannot-split');
  for (const command of [at('x', 3), at('x', 1, 1)]) expect(refusal(harness, command)).toBe('unknown-shard');
  for (const key of ['7', 'xx', '78'.repeat(257)])
    expect(refusal(harness, { ...at('', 1), rule: { kind: 'key', key } })).toBe('bad-request');
  expect(harness.ok(at('x'.repeat(256), 1)).changed).toBe(true);
});

test('the last split of a number gives away all its keys, but only for a valid request', () => {
  const harness = cluster();
  const last = DEPTH_MAX - 1;
  for (let depth = 0; depth < last; depth++) split(harness, at(`${99 - depth}`, 0, depth));
  expect(refusal(harness, at('z', 0, last))).toBe('cannot-split');
  harness.ok(at('5', 0, last));
  expect(harness.ok(at('', 0, last)).changed).toBe(false);
  end(harness);
  expect(shardMapOf(harness.config).covering()[0]).toEqual({ shard: 15, depth: 0 });
  expect(refusal(harness, at('5', 0, DEPTH_MAX))).toBe('cannot-split');
});

describe('a pin', () => {
  const pins = ({ config }: ControllerHarness): number[] =>
    config.shards.flatMap(({ pinned }, shard) => (pinned ? [shard] : []));

  test.each([
    [5, [0, 1, 2]],
    [6, [0]],
  ])('in format %i is on shards %j after splits by key and by hash', (format, expected) => {
    const harness = cluster({ format });
    harness.ok({ kind: 'move', shard: 0, gid: 1 });
    split(harness, at('m'));
    split(harness, { ...at('', 0, 1), rule: HASH_RULE });
    expect(pins(harness)).toEqual(expected);
  });

  test('is not copied if the upgrade is finalized during the split', () => {
    const harness = cluster();
    harness.ok({ kind: 'move', shard: 0, gid: 1 });
    harness.ok(at('m'));
    harness.ok({ kind: 'setFormat', format: 6, incarnations: ['s1/s1-a'] });
    end(harness);
    expect(pins(harness)).toEqual([0]);
  });

  test('follows the keys when a new number takes them all', () => {
    const harness = cluster({ format: 6 });
    harness.ok({ kind: 'move', shard: 0, gid: 1 });
    for (let depth = 0; depth < DEPTH_MAX; depth++) split(harness, at(`${99 - depth}`, 0, depth));
    expect(pins(harness)).toEqual([DEPTH_MAX]);
  });
});

test('the history has the map of every config after a restart, and no boundary in its texts', () => {
  const harness = cluster();
  const configs = [];
  for (let shard = 0; shard < controllerLimits.configsPerCopy / 2 + 2; shard++) {
    harness.ok(at(`secret${1_000 + shard}`, shard));
    configs.push(harness.config);
    end(harness);
    configs.push(harness.config);
  }
  harness.reload();
  for (const config of configs) expect(harness.group.configAt(config.number)).toEqual(config);
  expect(configs.map(({ cause }) => cause).join()).not.toMatch(/secret|736563/);
});

describe.each<ControllerCommand>([
  { kind: 'move', shard: 0, gid: 2 },
  { kind: 'leave', gids: [1] },
])('$kind cancels the split of a shard', (command) => {
  test.each([false, true])('and moves all its keys (too late: %s)', (hasSplit) => {
    const harness = cluster();
    harness.ok(at('m'));
    const moveId = harness.ok(command).configNumber;
    expect(harness.config.extensions?.split?.cancelling).toBe(true);
    end(harness, hasSplit);
    const upper = hasSplit ? [{ shard: 1, moveId: harness.config.number }] : [];
    expect(harness.open()).toEqual([{ shard: 0, moveId }, ...upper]);
    harness.doneAll();
    expect(harness.config.shards.every(({ owner }) => owner === 2)).toBe(true);
    expect(harness.config.groups).toHaveLength(command.kind === 'leave' ? 1 : 2);
  });
});

test.each([
  ['pause', expect.objectContaining({ target: 2, paused: true })],
  ['cancel', undefined],
] as const)('a %s of the waiting move also applies to the new shard', (kind, intent) => {
  const harness = cluster();
  harness.ok(at('m'));
  harness.ok({ kind, moveId: harness.ok({ kind: 'move', shard: 0, gid: 2 }).configNumber, shard: undefined });
  end(harness);
  expect(harness.config.shards[1]?.intent).toEqual(intent);
  expect(refusal(harness, at('c', 0, 1))).toBe(kind === 'pause' ? 'cannot-split' : 'moves-open');
});

test.each([joinCommand({ 3: 's1' }), { kind: 'rebalance', loads: encodeLoads([]) } as const])(
  '$kind prefers a shard that is not splitting',
  (command) => {
    const harness = cluster();
    split(harness, at('m'));
    harness.ok(at('c', 0, 1));
    harness.ok(command);
    expect(harness.open()).toMatchObject([{ shard: 1 }]);
    expect(harness.config.extensions?.split?.cancelling).toBe(false);
  },
);

test('groups without shards join and leave without moves', () => {
  const harness = cluster();
  harness.join({ 3: 's1' });
  harness.ok({ kind: 'leave', gids: [2] });
  expect([harness.sizes(), harness.open()]).toEqual([{ 1: 1, 3: 0 }, []]);
});

test('the policy and the role restrict splits', () => {
  const harness = cluster();
  const automatic = { ...at('m'), isAutomatic: true };
  expect(refusal(harness, policy({ splitBytes: 1_023 }))).toBe('bad-request');
  harness.ok(policy({ autoSplit: false, splitBytes: 1_024 }));
  expect(refusal(harness, automatic)).toBe('cannot-split');
  harness.ok(policy({ autoSplit: true }));
  harness.ok(automatic);
  harness.ok({ kind: 'recordRole', role: 'demoted', claim: 1, shardCount: 2 });
  expect(harness.config.extensions?.split?.cancelling).toBe(true);
  end(harness, false);
  expect(refusal(harness, at('m'))).toBe('cannot-split');
  harness.ok({ kind: 'recordRole', role: 'standby', claim: 2, shardCount: 2 });
  expect(refusal(harness, automatic)).toBe('cannot-split');
  split(harness, at('m'));
  expect(refusal(harness, at('x', 1))).toBe('cannot-split');
});

describe('a merge', () => {
  const MOVE: ControllerCommand = { kind: 'move', shard: 1, gid: 2 };

  function standby(role: 'standby' | 'demoted' = 'standby'): ControllerHarness {
    const harness = cluster({ format: 6 });
    split(harness, at('m'));
    split(harness, at('t', 1));
    harness.ok({ kind: 'recordRole', role, claim: 1, shardCount: 9 });
    return harness;
  }

  function merge({ config }: ControllerHarness, shardCount = 2): ControllerCommand {
    const floors = { revisionFloor: 0, timeFloor: 0, sessionCutoff: 0 };
    return { kind: 'mergeShards', ifConfig: config.number, shardCount, ...floors };
  }

  test('needs a standby without moves, and the latest config', () => {
    const [demoted, harness] = [standby('demoted'), standby()];
    expect(refusal(demoted, merge(demoted))).toBe('bad-request');
    for (const count of [0, 3]) expect(refusal(harness, merge(harness, count))).toBe('bad-request');
    const delayed = merge(harness);
    harness.ok(MOVE);
    expect(refusal(harness, merge(harness))).toBe('moves-open');
    harness.doneAll();
    expect(harness.ok(delayed).changed).toBe(false);
  });

  test('excludes moves and splits until every group has reported', () => {
    const harness = standby();
    harness.ok(merge(harness));
    const id = harness.config.number;
    harness.ok({ kind: 'groupMerged', id, gid: 1 });
    harness.ok({ kind: 'groupMerged', id: id - 1, gid: 2 });
    for (const command of [MOVE, at('x', 2), merge(harness, 1)])
      expect(refusal(harness, command)).toBe('split-open');
    harness.ok({ kind: 'groupMerged', id, gid: 2 });
    expect(harness.config.shards.map(({ epoch }) => epoch)).toEqual([4, 4]);
    split(harness, at('p', 1));
  });

  test('keeps the bounds of a placed prefix', () => {
    const harness = cluster({ format: 6 });
    for (const [shard, key] of ['a', 'b', 'flotilla/request/a', 'flotilla/request/b', 'x'].entries())
      split(harness, at(key, shard));
    const config = {
      ...harness.config,
      extensions: { prefixPlacements: [{ prefix: 'a', regions: ['eu'] }] },
    };
    expect(mergeObstacle(config, 5)).toBeUndefined();
    expect(mergeObstacle(config, 4)).toContain('prefix "a"');
  });

  test('narrows a rule whose locks lose their bounds', () => {
    const harness = cluster({ format: 6 });
    for (const [shard, key] of ['a', 'b', 'flotilla/request/a', 'flotilla/request/b'].entries())
      split(harness, at(key, shard));
    split(harness, at('flotilla/election/a', 2, 1));
    for (const [offset, key] of ['election/b', 'lock/a', 'lock/b'].entries())
      split(harness, at(`flotilla/${key}`, 5 + offset));
    const rule = { prefix: 'a', regions: ['eu'] };
    const config = { ...harness.config, extensions: { prefixPlacements: [{ ...rule, coversLocks: true }] } };
    expect(rulesAfterMerge(config, 9)).toEqual(config.extensions.prefixPlacements);
    expect([rulesAfterMerge(config, 8), mergeObstacle(config, 8)]).toEqual([[rule], undefined]);
  });
});
