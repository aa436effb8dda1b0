import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const deleteRange = changeOf('client/calls/delete-range.ts');
const copies = changeOf('cli/data/transfer/partition-copies.ts');

const copying: Script = { test: 'test/store/collections/copying.test.ts' };
const importing: Script = { test: 'test/store/collections/import.test.ts' };
const operating: Script = { test: 'test/store/collections/operating.test.ts' };

const rows: readonly Row[] = [
  [
    'operator-deletes-a-part',
    'a range delete takes whole partitions',
    ['takes whole partitions or nothing'],
    operating,
    deleteRange('if (!isWhole) checkWholePartitions(range);', 'if (isWhole) checkWholePartitions(range);'),
  ],
  [
    'operator-deletes-the-definition-late',
    'an interrupted range delete leaves no definition',
    ['first removes the definition'],
    operating,
    deleteRange('!startsInCollections(range)', 'startsInCollections(range) !== null'),
  ],
  [
    'operator-writes-a-key',
    'a command for one key refuses that of a collection',
    ['single keys refuse'],
    operating,
    changeOf('cli/data/collection-keys.ts')('!isCollectionKey(bytes)', 'isCollectionKey(bytes) !== null'),
  ],
  [
    'operator-trusts-a-suspect',
    'verify reports only what a transaction has confirmed',
    ['a concurrent write is no fault'],
    operating,
    changeOf('client/collections/operator/verify.ts')(
      'confirm(tx, inspection, prefix, examine, keys)',
      'repairs ? confirm(tx, inspection, prefix, examine, keys) : examine(subject, batch)',
    ),
  ],
  [
    'operator-import-skips-a-row',
    'an import stops at a record with other values',
    ['no row replaces or joins another'],
    importing,
    changeOf('client/collections/operator/add-records.ts')("'equal' : 'different'", "'equal' : 'equal'"),
  ],
  [
    'operator-load-merges-states',
    'a load writes no key of a partition that has a definition',
    ['a load adds nothing'],
    copying,
    changeOf('cli/recovery/dump/loaded-partitions.ts')("if (state !== 'live')", 'if (state !== null)'),
  ],
  [
    'operator-load-trusts-its-file',
    'a loaded partition is verified before it gets its definition',
    ['writes the definition last'],
    copying,
    copies('verifies ? await', 'verifies === null ? await'),
  ],
  [
    'operator-load-keeps-leftovers',
    'a repeated copy deletes what the earlier one has left',
    ['writes the definition last'],
    copying,
    copies("if (state === 'interrupted') await", 'if (state === null) await'),
  ],
  [
    'operator-restore-merges-states',
    'a restore without --delete-extra replaces no partition',
    ['keeps or replaces a partition'],
    copying,
    changeOf('cli/recovery/restore/restored-partitions.ts')(
      'mode.overwrite && mode.deleteExtra',
      'mode.overwrite',
    ),
  ],
];

export const operatedCollections: readonly Sabotage[] = sabotagesOf(rows);
