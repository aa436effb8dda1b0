import { must, type PlacementPolicy, type PlacementScope } from '@flotilla/base';
import { diffConfig, placementLimits } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import type { ControllerCommand } from '../commands/command.ts';
import { incarnationName } from '../commands/set-format.ts';
import { groupOf } from '../membership/targets.ts';
import { ControllerHarness, joinCommand, refusedBy, storeRecord } from '../testing/harness.ts';
import { votersOf } from './constraints.ts';

const regions = { s1: 'eu', s2: 'us', s3: 'ap', s4: 'eu', s5: 'us' };

function place(scope: PlacementScope, policy?: PlacementPolicy): ControllerCommand {
  return { kind: 'setPlacement', scope, policy };
}

function replicas(stores: string): ControllerCommand {
  return { kind: 'setReplicas', gid: 1, stores: stores.split(' '), unavailable: [] };
}

/** The controller and group 1 are on s1 to s3, and must survive a region. */
function cluster(): ControllerHarness {
  const harness = new ControllerHarness();
  harness.bootstrap(4, 5);
  harness.ok({ kind: 'setFormat', format: 2, incarnations: harness.config.stores.map(incarnationName) });
  for (const [storeId, region] of Object.entries(regions))
    harness.ok({ kind: 'registerStore', ...storeRecord(storeId), region, format: 2 });
  harness.ok(joinCommand({ 1: 's1 s2 s3' }));
  harness.ok(place('default', { survive: 'region' }));
  return harness;
}

/** Completes the open changes, and returns the stores of group 1 after each. */
function steps(harness: ControllerHarness): string[] {
  const group = () => must(groupOf(harness.config, 1), 'group 1');
  const seen: string[] = [];
  while (group().change !== undefined) {
    harness.endChanges();
    seen.push(votersOf(group()).sort().join(' '));
  }
  return seen;
}

describe('the config', () => {
  test('keeps regions and policies in its history, and only a changed policy is in a delta', () => {
    const harness = cluster();
    const commands = [
      place(1, { leaderRegion: 'us', regions: ['us', 'eu'] }),
      joinCommand({ 2: 's3 s4 s5' }),
      place(1),
      place('default'),
      joinCommand({ 3: 's1' }),
    ];
    const configs = commands.map((command) => {
      const before = harness.config;
      harness.ok(command);
      expect(diffConfig(before, harness.config).extensions?.placements !== undefined).toBe(
        command.kind === 'setPlacement',
      );
      return harness.config;
    });
    harness.reload();
    expect(configs.map(({ number }) => harness.group.configAt(number))).toEqual(configs);
  });

  test('keeps the region of a store that restarts without one, until it names another', () => {
    const harness = cluster();
    const restart = (addressVersion: number, region?: string) => {
      harness.run({ kind: 'registerStore', ...storeRecord('s1'), addressVersion, region, format: 2 });
      return harness.config.stores[0]?.region;
    };
    expect([restart(2), restart(3, 'us'), restart(3, 'ap'), restart(1, 'eu')]).toEqual([
      'eu',
      'us',
      'us',
      'us',
    ]);
  });

  test('holds a limited number of policies', () => {
    const harness = cluster();
    for (let gid = 1; gid < placementLimits.policies; gid++) harness.ok(place(gid, {}));
    harness.reload();
    expect(harness.run(place(0, {}))).toMatchObject({ code: 'limit-reached' });
    expect(harness.ok(place(1, {})).changed).toBe(false);
  });
});

test.each<[string, string, ControllerCommand]>([
  ['unknown-region', 'Known regions: ap, eu, us', place(1, { leaderRegion: 'ue' })],
  ['bad-request', 'not among the allowed', place(1, { regions: ['eu'], leaderRegion: 'us' })],
  ['bad-request', 'at least one region', place(1, { regions: [] })],
  ['bad-request', 'at most 16', place(1, { regions: new Array(17).fill('eu') })],
  ['bad-request', 'a region name', place(1, { regions: ['e u'] })],
  ['bad-request', 'policy.region is not', place(1, { region: 'eu' } as PlacementPolicy)],
  ['too-few-stores', 'three regions', place(1, { survive: 'region', regions: ['eu', 'us'] })],
  ['too-few-stores', 'three zones', place(1, { survive: 'zone' })],
  ['placement-violated', 'losing region eu (s1, s4)', joinCommand({ 2: 's1 s2 s4' })],
  ['placement-violated', 'at least 3 replicas', replicas('s1 s2')],
  ['placement-violated', 'losing region us', replicas('s1 s2 s3 s5')],
  [
    'placement-violated',
    'policy of group 0',
    { kind: 'replace', gid: 0, from: 's3', to: 's4', damaged: undefined },
  ],
  ['placement-violated', 's3 cannot drain', { kind: 'drain', store: 's3' }],
])('refuses with %s: %s', (code, text, command) => {
  const harness = cluster();
  expect(refusedBy(harness, () => harness.run(command))).toMatchObject({
    code,
    message: expect.stringContaining(text),
  });
});

test('a drain stays in the region, and the last store there cannot drain too', () => {
  const harness = cluster();
  harness.ok({ kind: 'drain', store: 's2' });
  expect(harness.run({ kind: 'drain', store: 's5' })).toMatchObject({ code: 'placement-violated' });
  expect(steps(harness)).toEqual(['s1 s3 s5']);
});

test('each step towards new stores survives a region, in whatever order they are named', () => {
  const harness = cluster();
  harness.ok(replicas('s5 s4 s3'));
  expect(steps(harness)).toEqual(['s2 s3 s4', 's3 s4 s5']);
});

test("a group's own policy replaces the default, and a violating group may improve in steps", () => {
  const harness = cluster();
  harness.ok(place(1, { regions: ['eu'] }));
  expect(harness.run(replicas('s1 s5 s3')).message).toContain('s5 is outside the allowed regions');
  harness.ok(replicas('s1 s4 s3'));
  expect(steps(harness)).toEqual(['s1 s3 s4']);
});

test('a repair that was decided before the policy is dropped', () => {
  const harness = cluster();
  const repair = (from: string) =>
    harness.ok({ kind: 'repair', gid: 1, from, to: 's4', downMs: 60_000 }).changed;
  harness.ok({
    kind: 'policy',
    auto: undefined,
    moveBytesPerSecond: undefined,
    movesPerStore: undefined,
    extensions: { replaceAfterMs: 60_000 },
  });
  expect([repair('s2'), repair('s1')]).toEqual([false, true]);
});
