import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, sabotagesOf, type World } from './sabotage.ts';

const applier = changeOf('kv/tiering/applier.ts');
const batch = changeOf('kv/commands/batch.ts');
const codec = changeOf('kv/tiering/cold-codec.ts');
const pass = changeOf('store/tiering/pass.ts');
const reader = changeOf('kv/tiering/tier-reader.ts');
const stub = changeOf('kv/tiering/stub.ts');
const sweep = changeOf('kv/tiering/sweep.ts');
const wanted = changeOf('kv/tiering/wanted-values.ts');

/** Three stores and two groups. Only the object store has faults. */
const tiered: World = { seconds: 4, clients: 2, thinkMs: 20, burst: 1, faults: [], tieringPercent: 100 };

const rows: readonly Row[] = [
  [
    'tier-offload-any-version',
    'an offload replaces only the record that was uploaded',
    ['cold values'],
    tiered,
    applier('!hasItemHash(stored, hash)', 'false'),
  ],
  [
    'tier-offload-after-the-deadline',
    'no reference is added after the deadline of its object',
    ['cold references'],
    tiered,
    applier('group.timeOf(shard) >= objectDeadline(object)', 'false'),
  ],
  [
    'tier-upload-not-verified',
    'an object is read back before an entry refers to it',
    ['cold values'],
    tiered,
    pass('yield* this.#verify(name, bytes);', ''),
  ],
  [
    'tier-upload-not-awaited',
    'stubs are proposed only after their object is stored',
    ['cold references'],
    tiered,
    pass(
      'destination.put(name, bytes, done)',
      '{ destination.put(name, bytes, () => {}); done({ ok: true }); }',
    ),
    pass('yield* this.#verify(name, bytes);', ''),
  ],
  [
    'tier-fetch-not-verified',
    'a store verifies each value that it fetches',
    ['linearizability', 'scans', 'stale reads', 'exactly once'],
    tiered,
    codec('isColdValue(hasher, cold, value)', 'true'),
  ],
  [
    'tier-recall-not-verified',
    'a recalled value matches the item hash',
    ['cold values'],
    tiered,
    stub('hasItemHash(record, itemHashOf(stub))', 'true'),
  ],
  [
    'tier-command-on-a-stub',
    'a command that needs a cold value waits for its recall',
    ['no error'],
    tiered,
    batch('shard.coldBytes > 0', 'false'),
  ],
  [
    'tier-comparison-with-a-stub',
    'a comparison with an equally long cold value waits for its recall',
    ['exactly once', 'no error'],
    tiered,
    wanted('(flags & Flag.ifValue) !== 0', 'false'),
  ],
  [
    'tier-collect-before-the-deadline',
    'an object is deleted only if every slice is from after its deadline',
    ['cold references'],
    tiered,
    sweep('objectDeadline(object) <= sweep.time', 'true'),
  ],
  [
    'tier-unswept-half',
    'a sweep continues through the shards that splits append',
    ['keeps the objects of new shards'],
    { test: 'test/store/tiering/collection.integration.test.ts' },
    sweep('shardCount: map.count', 'shardCount: sweep.shardCount'),
  ],
  [
    'tier-collect-during-a-backup',
    'a slice does not count while the shard is marked',
    ['cold references'],
    { ...tiered, workload: 'backup' },
    reader('mark === undefined', 'true'),
  ],
  [
    'tier-collect-without-events',
    'the stubs in events are references',
    ['cold references'],
    { ...tiered, workload: 'watch' },
    reader('name[0] === SystemItemType.event', 'false'),
  ],
];

/** Offload, recall and collection lose no value. The tier model has the variants that need a rare order of events. */
export const tiering: readonly Sabotage[] = sabotagesOf(rows);
