import { changeOf } from '../named/mutant.ts';
import { type Sabotage, type Script, sabotagesOf, type World } from './sabotage.ts';

const cache = changeOf('kv/scans/range-cache.ts');
const writer = changeOf('kv/items/item-writer.ts');

const quiet: World = { seconds: 4, stores: 3, groups: 2, thinkMs: 10, faults: [] };
const script: Script = { test: 'packages/kv/src/scans/range-cache.integration.test.ts' };
/** Simulated stores assert that each cached scan equals the stored records. */
const COMPARISON = ['no error'];
const PROPERTY = ['cached and uncached reads agree'];

/** Each place that updates or clears the range cache. */
export const rangeCache: readonly Sabotage[] = sabotagesOf([
  [
    'range-cache-misses-writes',
    'a write updates the range cache',
    COMPARISON,
    quiet,
    writer(
      'if (item.kind === ItemKind.record) shard.ranges',
      'if (item.kind === ItemKind.record && !stored) shard.ranges',
    ),
  ],
  [
    'range-cache-misses-deletions',
    'a deletion or an expiry updates the range cache',
    COMPARISON,
    quiet,
    writer(
      'if (item.kind === ItemKind.record) shard.ranges',
      'if (item.kind === ItemKind.record && stored) shard.ranges',
    ),
  ],
  [
    'range-cache-misses-stubs',
    'an offload or a recall updates the range cache',
    COMPARISON,
    { ...quiet, tieringPercent: 100 },
    writer('shard.ranges?.set(shard, item.name, stored);\n    if (shard.split', 'if (shard.split'),
  ],
  [
    'range-cache-outlives-its-copy',
    'the range cache is not valid for a new copy of a shard',
    COMPARISON,
    { ...quiet, movesMs: 200, doublingsPercent: 100 },
    changeOf('kv/shards/shard.ts')('this.ranges = undefined;', ''),
  ],
  [
    'range-cache-lacks-a-new-shard',
    'the range cache is cleared before it serves a shard that has arrived',
    COMPARISON,
    { ...quiet, movesMs: 500 },
    cache('this.clear();', ''),
  ],
  [
    'range-cache-misses-restored-records',
    'a bulk insert invalidates the range cache',
    ['a restore into a cached range'],
    script,
    writer('shard.ranges = undefined;', ''),
  ],
  [
    'range-cache-fill-misses-writes',
    'a write updates the range that is being filled',
    PROPERTY,
    script,
    cache('this.#fill?.set(shard, name, stored);', ''),
  ],
  [
    'range-cache-fill-claims-too-much',
    'a fill ends before the first record that it has not read',
    PROPERTY,
    script,
    changeOf('kv/scans/range-fill.ts')('this.#stopAt(next);', '{}'),
  ],
  [
    'range-cache-joins-across-a-gap',
    'only adjacent chunks are joined',
    PROPERTY,
    script,
    cache('!equalBytes(left.to, right.from)', 'false'),
  ],
  [
    'scan-steps-forget-locks',
    'a scan in steps respects the locks that it met in earlier steps',
    ['has committed by its last step'],
    { test: 'packages/kv/src/scans/merged-scan.integration.test.ts' },
    changeOf('kv/scans/merged-scan.ts')('this.page.noteLocks(source.shard);', ''),
  ],
]);
