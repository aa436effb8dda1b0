import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf, type World } from './sabotage.ts';
import { unconfirmed } from './snapshots.ts';

const journal = changeOf('kv/backup/journal.ts');
const journalTable = changeOf('kv/backup/journal-table.ts');
const merge = changeOf('client/admin/backup/points/merge-point.ts');
const mark = changeOf('kv/backup/mark.ts');
const pages = changeOf('kv/backup/page-reader.ts');
const restore = changeOf('kv/restore/applier.ts');
const service = changeOf('store/backup/backup-service.ts');
const source = changeOf('kv/moves/source.ts');
const table = changeOf('kv/backup/backup-table.ts');
const writer = changeOf('kv/items/item-writer.ts');

/** Three stores and two groups. Only the clients have faults. */
const backup: World = { workload: 'backup', seconds: 3, thinkMs: 20, faults: [] };

const cluster: Script = { test: 'test/store/backup/cut.integration.test.ts' };

const rows: readonly Row[] = [
  [
    'backup-not-confirmed',
    'a cut counts only if no revision has changed since its mark',
    ['is taken again'],
    cluster,
    unconfirmed,
  ],
  [
    'backup-misses-overwritten-records',
    'a write to a marked shard saves the former record',
    ['backup'],
    backup,
    writer(
      'if (mark !== undefined)',
      'if (mark !== undefined && (item.kind !== ItemKind.record || stored === undefined))',
    ),
  ],
  [
    'backup-misses-removed-records',
    'a removal from a marked shard saves the record',
    ['backup'],
    backup,
    writer(
      'if (mark !== undefined)',
      'if (mark !== undefined && (item.kind !== ItemKind.record || stored !== undefined))',
    ),
  ],
  [
    'backup-includes-later-records',
    'pages skip the records that were created after the mark',
    ['backup'],
    backup,
    pages('recordVersion(stored) <= revision', 'recordVersion(stored) > 0'),
  ],
  [
    'backup-misses-resolved-intents',
    'a marked shard saves an intent before it is resolved',
    ['bank'],
    backup,
    mark('name[0] === SystemItemType.intent || name[0]', 'name[0]'),
  ],
  [
    'backup-misses-dropped-decisions',
    'a marked shard saves a decision before it is dropped',
    ['bank'],
    backup,
    mark(' || name[0] === SystemItemType.decision', ''),
  ],
  [
    'backup-includes-later-decisions',
    'pages skip the intents and decisions that were created after the mark',
    ['bank'],
    backup,
    pages('itemRevision(ItemKind.system, stored) <= revision', 'itemRevision(ItemKind.system, stored) > 0'),
  ],
  [
    'backup-lets-marked-shards-move',
    'a marked shard answers a freeze with busy',
    ['delays the move'],
    cluster,
    source('if (shard.mark !== undefined) return { answer: MoveAnswer.busy };', 'shard.mark = undefined;'),
  ],
  [
    'backup-holds-writes-without-a-limit',
    'a write hold ends even if its client never confirms',
    ['bounded time'],
    cluster,
    service('attempt, backupLimits.hold', 'attempt, 10 * backupLimits.hold'),
  ],
  [
    'backup-marks-a-restoring-shard',
    'a shard that is being restored cannot be marked',
    ['excludes a restore'],
    cluster,
    table('serving.some(isRestoring)', 'serving.some(isRestoring) && attempt === 0'),
  ],
  [
    'backup-ignored-by-a-restore',
    'a restore does not begin in a marked shard',
    ['excludes a restore'],
    cluster,
    restore('if (shard.mark !== undefined) return MARKED;', ''),
  ],
  [
    'point-not-confirmed',
    'a restore point counts only if no journal has grown since its pause',
    ['backup', 'bank'],
    { ...backup, thinkMs: 5 },
    unconfirmed,
  ],
  [
    'point-loses-expiry',
    'the journal records the expiry time of each record',
    ['backup'],
    backup,
    journal('expiresAt: item.expiresAt', 'expiresAt: 0'),
  ],
  [
    'point-misses-transactions',
    'the journal records intents and decisions',
    ['bank'],
    backup,
    journal('!isInBackups(item)', 'item.kind !== ItemKind.record'),
  ],
  [
    'point-replays-journals-in-reverse',
    'the journal of a new shard is applied after those of the shards that held its keys',
    ['two doublings'],
    { test: 'test/store/backup/points-and-doublings.integration.test.ts' },
    merge('merge(spool, runs)', 'merge(spool, runs.toReversed())'),
  ],
  [
    'point-misses-writes-to-a-new-shard',
    'the switch of a split opens the journal of the upper half',
    ['backup'],
    { ...backup, seconds: 6, doublingsPercent: 100 },
    journalTable('upper.journal !== undefined) return;', 'parent.isOpen) return;'),
  ],
];

export const backups: readonly Sabotage[] = sabotagesOf(rows);
