import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, sabotagesOf, type World } from './sabotage.ts';

const dump = changeOf('cli/recovery/dump/dump-from-cluster.ts');
const iterator = changeOf('client/adapters/iterator-state.ts');
const purge = changeOf('kv/moves/purge.ts');
const round = changeOf('client/core/instant/round.ts');
const service = changeOf('store/read-snapshots/pin-service.ts');
const table = changeOf('kv/read-snapshots/pin-table.ts');
const writer = changeOf('kv/items/item-writer.ts');

/** The checks of backups, restore points and snapshots must each detect this. */
export const unconfirmed: ReturnType<typeof round> = round('!before.has(placeOf(copy))', 'false');

/** Three stores and two groups. Only the clients have faults. */
const reading: World = { workload: 'snapshot', seconds: 3, thinkMs: 20, faults: [] };
const moving: World = { ...reading, stores: 3, groups: 2, movesMs: 100 };
const level = { test: 'test/store/client/adapters/iterators.integration.test.ts' };
const checkers = ['bank', 'snapshot'];

const rows: readonly Row[] = [
  [
    'snapshot-not-held-or-confirmed',
    'a snapshot opens only if no shard has changed between the pause and the confirmation',
    checkers,
    reading,
    service('if (!isRepeated)', 'if (false)'),
    unconfirmed,
  ],
  [
    'snapshot-omits-intents',
    'a snapshot has the writes of the intents that have a decision',
    checkers,
    reading,
    table('new Set(committed)', 'new Set()'),
  ],
  [
    'snapshot-saves-no-images',
    'a write to a pinned key saves the former record',
    checkers,
    reading,
    writer('if (pins !== undefined && item.kind === ItemKind.record)', 'if (false)'),
  ],
  [
    'snapshot-keeps-no-generation',
    'a dropped generation is deleted only after its last pin',
    checkers,
    moving,
    purge('if (kept !== undefined) kept.isDue = true;', 'if (false);'),
  ],
  [
    'snapshot-omits-frozen-decisions',
    'the decisions in a frozen shard count',
    ['of a frozen shard count'],
    { test: 'packages/kv/src/read-snapshots/pin.test.ts' },
    table('return this.#storedIds(shard, SystemItemType.decision);', 'return [];'),
  ],
  [
    'snapshot-waits-for-frozen-shards',
    'a snapshot opens during a rebalancing',
    ['some shard is always frozen'],
    { test: 'test/store/snapshots/progress.integration.test.ts' },
    round('frozenBy === 0 || importing.has(', 'frozenBy === 0 || false && importing.has('),
  ],
  [
    'instant-trusts-frozen-shards',
    'a frozen copy counts only while its target imports it',
    ['whose import has ended'],
    { test: 'packages/client/src/core/instant/round.test.ts' },
    round('frozenBy === 0 || importing.has(', 'true || importing.has('),
  ],
  [
    'dump-reads-no-snapshot',
    'a dump is of one instant',
    ['move records between prefixes'],
    { test: 'test/store/snapshots/dump.integration.test.ts' },
    dump("if (read.read === 'linearizable')", 'if (false)'),
  ],
  [
    'level-iterator-sees-new-keys',
    'an iterator skips the entries that its instance has created since',
    ['the entries of its creation'],
    level,
    iterator('stored && !this.#former.has(stored.name)', 'stored'),
  ],
  [
    'level-iterator-seeks-to-written-keys',
    'an iterator refuses a seek to an entry whose former value it lacks',
    ['refuses a seek'],
    level,
    iterator('this.#complete = this.#beyond(this.#complete, name);', ''),
  ],
];

/** A snapshot is one instant of the cluster. */
export const snapshots: readonly Sabotage[] = sabotagesOf(rows);
