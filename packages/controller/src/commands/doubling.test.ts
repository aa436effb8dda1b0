import { applyConfigDelta, diffConfig, limits } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ControllerHarness, joinCommand, refusedBy } from '../testing/harness.ts';
import type { ControllerCommand } from './command.ts';
import { incarnationName } from './set-format.ts';

function cluster(shards = 3, hasGroups = true): ControllerHarness {
  const harness = new ControllerHarness();
  harness.bootstrap(shards);
  harness.ok({ kind: 'setFormat', format: 2, incarnations: harness.config.stores.map(incarnationName) });
  if (hasGroups) harness.join({ 1: 's1', 2: 's2' });
  harness.doneAll();
  return harness;
}

const double = (from: number): ControllerCommand => ({ kind: 'doubleShards', from });

function finish(harness: ControllerHarness, id: number): void {
  for (const gid of [1, 2]) harness.ok({ kind: 'groupSplit', id, gid });
}

function refusal(harness: ControllerHarness, command: ControllerCommand): string {
  return refusedBy(harness, () => harness.run(command)).code;
}

test('the last report publishes both halves of each shard, and repeats change nothing', () => {
  const harness = cluster();
  const halves = harness.config.shards.map((record) => ({ ...record, epoch: 2 }));
  const id = harness.ok(double(3)).configNumber;
  expect(harness.ok(double(3)).changed).toBe(false);
  for (const changed of [true, false])
    expect(harness.ok({ kind: 'groupSplit', id, gid: 1 }).changed).toBe(changed);
  expect(harness.config.shards).toHaveLength(3);
  finish(harness, id);
  expect(harness.config).toMatchObject({ depth: 1, shards: [...halves, ...halves] });
  expect(harness.ok(double(3)).changed).toBe(false);
  harness.ok(double(6));
  finish(harness, id);
  expect(harness.config.extensions?.doubling?.pending).toEqual([1, 2]);
});

test('the history and deltas span doublings, and the bootstrap can still be repeated', () => {
  const harness = cluster();
  const first = harness.config;
  const configs = [first];
  for (const from of [3, 6]) {
    const id = harness.ok(double(from)).configNumber;
    configs.push(harness.config);
    finish(harness, id);
    configs.push(harness.config);
  }
  harness.ok({ kind: 'move', shard: 11, gid: 1 });
  harness.reload();
  harness.bootstrap(3);
  for (const config of configs) expect(harness.group.configAt(config.number)).toEqual(config);
  expect(harness.config.depth).toBe(2);
  expect(applyConfigDelta(first, diffConfig(first, harness.config))).toEqual(harness.config);
});

test('moves and a doubling exclude each other, and replicas can still be replaced', () => {
  const harness = cluster();
  harness.ok({ kind: 'move', shard: 0, gid: 2 });
  expect(refusal(harness, double(3))).toBe('moves-open');
  harness.doneAll();
  const moveId = harness.ok(double(3)).configNumber;
  const commands: ControllerCommand[] = [
    joinCommand({ 3: 's3' }),
    { kind: 'leave', gids: [1] },
    { kind: 'move', shard: 0, gid: 1 },
    { kind: 'cancel', moveId, shard: undefined },
  ];
  for (const command of commands) expect(refusal(harness, command)).toBe('doubling-open');
  expect(harness.ok({ kind: 'replace', gid: 1, from: 's1', to: 's3', damaged: undefined }).changed).toBe(
    true,
  );
});

test('a doubling needs the right count, owners and room below the limit', () => {
  expect(refusal(cluster(4), double(2))).toBe('wrong-shard-count');
  expect(refusal(cluster(4, false), double(4))).toBe('no-group-left');
  const half = limits.shardCountMax / 2;
  expect(cluster(half).ok(double(half)).changed).toBe(true);
  expect(refusal(cluster(half + 1), double(half + 1))).toBe('limit-reached');
});
