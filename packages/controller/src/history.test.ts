import { InvariantError, Prng, Writer } from '@flotilla/base';
import { type ClusterConfig, writeConfig } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { controllerLimits } from './format.ts';
import { ConfigHistory } from './history.ts';
import { ControllerHarness, joinCommand, storeRecord } from './testing/harness.ts';

/** Builds a cluster with a long random history, and returns it with every config that it produced. */
function withHistory(changes: number): { harness: ControllerHarness; configs: readonly ClusterConfig[] } {
  const random = new Prng(31);
  const harness = new ControllerHarness();
  harness.bootstrap(24, 3);
  const configs = [harness.config];
  while (configs.length < changes) {
    const gid = 1 + random.below(6);
    switch (random.below(6)) {
      case 0:
        harness.run(joinCommand({ [gid]: 's1 s2 s3' }));
        break;
      case 1:
        harness.run({ kind: 'leave', gids: [gid] });
        break;
      case 2:
        harness.run({ kind: 'move', shard: random.below(24), gid });
        break;
      case 3: {
        const version = configs.length + 1;
        harness.run({
          kind: 'registerStore',
          ...storeRecord(`s${gid}`),
          addressVersion: version,
          address: `a${version}`,
        });
        break;
      }
      case 4: {
        const policy = {
          auto: random.chance(0.5),
          moveBytesPerSecond: random.below(9),
          movesPerStore: undefined,
        };
        harness.run({ kind: 'policy', ...policy });
        break;
      }
      default:
        harness.run({
          kind: (['done', 'cancelled', 'tooLate'] as const)[random.below(3)] ?? 'done',
          moves: harness.open().filter(() => random.chance(0.5)),
        });
    }
    if (harness.config !== configs.at(-1)) configs.push(harness.config);
  }
  return { harness, configs };
}

function expectAll(
  harness: ControllerHarness,
  configs: readonly ClusterConfig[],
  order: readonly number[],
): void {
  for (const at of order) {
    const config = configs[at] as ClusterConfig;
    expect(harness.group.configAt(config.number)).toEqual(config);
    const { number, cause, author, atMs } = config;
    expect(harness.group.summaryAt(number)).toEqual({ number, cause, author, atMs });
  }
  expect(harness.group.configAt(configs.length + 1)).toBeUndefined();
  expect(harness.group.summaryAt(configs.length + 1)).toBeUndefined();
  expect(harness.group.configAt(0)).toBeUndefined();
  expect(harness.group.summaryAt(0)).toBeUndefined();
}

test('every config reads back unchanged, in any order and after a restart or snapshot', () => {
  const { harness, configs } = withHistory(260);
  const up = configs.map((_, at) => at);
  const random = new Prng(32);
  const mixed = up.map(() => random.below(configs.length));
  expectAll(harness, configs, up);
  harness.reload();
  expectAll(harness, configs, [...up].reverse());
  expectAll(harness, configs, mixed);

  const copy = new ControllerHarness({ prefix: Uint8Array.of(3, 3) });
  for (const [key, value] of harness.store.dump(harness.prefix)) {
    copy.store.put(Uint8Array.of(...copy.prefix, ...key), value);
  }
  copy.reload();
  expect(copy.config).toEqual(harness.config);
  expectAll(copy, configs, mixed);
});

test('installing a snapshot clears the cached config', () => {
  const one = withHistory(60);
  const other = new ControllerHarness({ prefix: one.harness.prefix });
  other.bootstrap(7, 3);
  other.join({ 1: 's1' });
  one.harness.group.configAt(1);
  for (const [key, value] of other.store.dump(other.prefix)) {
    one.harness.store.put(Uint8Array.of(...one.harness.prefix, ...key), value);
  }
  one.harness.group.load();
  expect(one.harness.group.configAt(1)?.shards).toHaveLength(7);
});

test('a change of one shard of a large cluster adds some tens of bytes to the history', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(4096, 3);
  harness.ok(joinCommand({ 1: 's1', 2: 's2' }));
  harness.doneAll();
  const bytes = (): number =>
    harness.store.dump(harness.prefix).reduce((sum, [key, value]) => sum + key.length + value.length, 0);
  const before = bytes();
  const shard = harness.config.shards.findIndex((each) => each.owner === 1);
  harness.ok({ kind: 'move', shard, gid: 2 });
  harness.ok({ kind: 'done', moves: harness.open() });
  expect(bytes() - before).toBeLessThan(400);
});

test('a random read costs at most 64 rows and a sequential read costs one', () => {
  const { harness, configs } = withHistory(200);
  let rows = 0;
  const get = harness.store.get.bind(harness.store);
  harness.store.get = (key) => {
    rows++;
    return get(key);
  };
  harness.reload();
  for (let number = configs.length - 1; number > 0; number--) {
    rows = 0;
    harness.group.configAt(number);
    expect(rows).toBeLessThanOrEqual(controllerLimits.configsPerCopy);
  }
  for (let number = 2; number < configs.length; number++) {
    rows = 0;
    harness.group.configAt(number);
    expect(rows).toBe(1);
  }
});

test('configs must be stored with consecutive numbers', () => {
  const { harness } = withHistory(3);
  const history = new ConfigHistory(harness.store, harness.prefix);
  const config = harness.config;
  expect(() => history.put(config, { ...config, number: config.number + 2 })).toThrow(InvariantError);
  const out = new Writer();
  writeConfig(out, config);
  expect(history.load()).toEqual(config);
});
