import { must } from '@flotilla/base';
import { describe, expect, test } from 'vitest';
import { firstSeed } from '../../../test/support/seeds.ts';
import { layoutOfSeed, shapeOf } from './cluster-shape.ts';
import { replayCommand, report } from './report.ts';
import { drawSchedule } from './schedule.ts';
import { SimCluster } from './sim-cluster.ts';
import { simOptions } from './sim-options.ts';
import { seedOptions } from './sim-seeds.ts';
import { MOVING, run, SABOTAGE_SEEDS } from './simulation.fixture.ts';
import { simulate } from './simulation.ts';

// Tests the simulator's determinism and checkers, and clusters of other shapes than the default.

test('the same seed produces the same events', () => {
  const hashes: string[] = [];
  // The second has key ranges and moves.
  for (const seed of [3, 4]) {
    const options = {
      seed,
      layout: layoutOfSeed(seed),
      seconds: 5,
      ...(seed % 2 === 0 ? { movesMs: 500 } : {}),
    };
    const [first, second] = [simulate(options), simulate(options)];
    expect(second.hash).toBe(first.hash);
    expect(second.events).toBe(first.events);
    expect(first.events).toBeGreaterThan(1_000);
    hashes.push(first.hash);
  }
  expect(hashes).not.toContain(simulate({ seed: 7, seconds: 5 }).hash);
});

describe('the checkers detect sabotage', { tags: 'release' }, () => {
  const sabotages = [
    ['a disk that acknowledges commits before they are durable', 'disk-lies', ['durable before sent']],
    ['a disk that is wiped without a new incarnation', 'disk-blank', ['durability', 'replica identity']],
    [
      'a client that retries an indeterminate write as a new write',
      'blind-retry',
      ['exactly once', 'linearizability'],
    ],
    ['a client that treats stale reads as linearizable', 'stale-reads', ['linearizability']],
  ] as const;

  test.each(sabotages)('%s', (_title, sabotage, checkers) => {
    for (const seed of SABOTAGE_SEEDS) {
      const options = { seed, seconds: 10, thinkMs: 40, sabotage };
      const result = simulate(options);
      if (result.failure === undefined) continue;
      expect(checkers).toContain(result.failure.checker);
      const text = report(options, result);
      expect(text).toContain(`replay: npm run sim -- --seed ${seed} --seconds 10`);
      expect(result.story.length).toBeGreaterThan(10);
      // The same seed fails again, in the same way.
      expect(report(options, simulate(options))).toBe(text);
      return;
    }
    expect.unreachable(`${sabotage} was not noticed in ${SABOTAGE_SEEDS.length} seeds`);
  });
});

test.each([50, 700, 4_000])(
  'memtables with a checkpoint interval of %i ms tolerate faults',
  { tags: 'release' },
  (checkpointMs) => {
    run({ seed: firstSeed + checkpointMs, ...MOVING, checkpointMs });
    const cuts = { seed: firstSeed, seconds: 8, checkpointMs, faults: ['power-cut', 'black-out'] } as const;
    const { powerCuts, hash } = run(cuts);
    expect(powerCuts).toBeGreaterThan(0);
    expect(run(cuts).hash).toBe(hash);
  },
);

test('five stores with three groups tolerate faults', { tags: 'release' }, () => {
  for (let seed = 1; seed <= 3; seed++) run({ seed, seconds: 15, stores: 5, groups: 3 });
});

test.each([2, 5])(
  'data groups and a controller with %i voters tolerate faults and moves',
  { tags: 'release' },
  (replicas) => {
    const options = { seed: firstSeed + replicas, ...MOVING, seconds: 8, replicas };
    const cluster = new SimCluster(options.seed, { ...shapeOf(options), tuning: {} });
    cluster.bootstrap();
    const { controller, groups } = must(cluster.newestConfig(), 'a config');
    for (const group of [controller, ...groups]) expect(group.replicas).toHaveLength(replicas);
    run(options);
  },
);

test('no disk loss is scheduled for groups of two voters', () => {
  const options = { seed: 1, seconds: 60, stores: 5, faults: ['blank-disk'] } as const;
  expect(drawSchedule(options).faults).not.toEqual([]);
  expect(drawSchedule({ ...options, replicas: 2 }).faults).toEqual([]);
});

test('a single store keeps its guarantees without failover', () => {
  for (let seed = 1; seed <= 2; seed++) {
    run({ seed, seconds: 10, stores: 1, groups: 2, faults: ['crash', 'power-cut', 'disk', 'stall'] });
  }
});

test('the replay command includes every option that affects the run', () => {
  expect(replayCommand({ seed: 7, seconds: 10 })).toBe(
    'npm run sim -- --seed 7 --seconds 10 --moves 0 --repair 0 --learners 0 --tiering 0 --regions 0 --doublings 0 --evidence 0 --leases 0',
  );
  const options = {
    seed: 7,
    seconds: 10,
    movesMs: 900,
    layout: 'range',
    repairPercent: 30,
    learnersPercent: 20,
    tieringPercent: 60,
    regionsPercent: 40,
    doublingsPercent: 50,
    evidencePercent: 70,
    leasesPercent: 10,
    stores: 5,
    replicas: 4,
    groups: 3,
    clients: 10,
    workersPerClient: 2,
    thinkMs: 40,
    faults: ['crash', 'reset'],
  } as const;
  const command = replayCommand(options);
  expect(command).toBe(
    'npm run sim -- --seed 7 --seconds 10 --moves 900 --layout range --repair 30 --learners 20 --tiering 60 --regions 40 --doublings 50 --evidence 70 --leases 10 --stores 5 --replicas 4 --groups 3 --clients 10 --callers 2 --think 40 --faults crash,reset',
  );
  const parsed = simOptions(command.split(' ').slice(4));
  expect(parsed === undefined ? undefined : seedOptions(0, parsed)).toEqual(options);
});

test('the seed chooses the layout, unless an option does', () => {
  const layoutsOf = (...args: string[]): Set<string | undefined> => {
    const options = must(simOptions(['--seed', '1', ...args]), 'options');
    return new Set(Array.from({ length: 20 }, (_, at) => seedOptions(at, options).layout));
  };
  expect(layoutsOf()).toEqual(new Set(['hash', 'range']));
  expect(layoutsOf('--layout', 'range')).toEqual(new Set(['range']));
  // The replay commands of earlier versions always have this option.
  expect(layoutsOf('--doublings', '0')).toEqual(new Set(['hash']));
});
