import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const ambiguity = changeOf('cli/data/transfer/table/ambiguity.ts');
const command = changeOf('cli/recovery/dump/load.ts');
const fields = changeOf('cli/data/transfer/fields.ts');
const loader = changeOf('cli/data/transfer/load.ts');
const redis = changeOf('cli/data/transfer/redis.ts');
const table = changeOf('cli/data/transfer/table/read-table.ts');
const whole = changeOf('cli/data/transfer/whole-dumps.ts');

const load: Script = { test: 'packages/cli/src/recovery/dump/load-dump.integration.test.ts' };
const dumps: Script = { test: 'test/store/backup/dump-and-load.test.ts' };

const rows: readonly Row[] = [
  [
    'load-drops-a-field',
    'a field that would be lost is refused',
    ['another column is refused'],
    load,
    fields('if (lost === undefined) return;', 'if (lost !== null) return;'),
  ],
  [
    'load-guesses-a-cell',
    'a cell with two meanings is refused',
    ['starts a TSV cell is refused'],
    load,
    ambiguity('if (doubt !== undefined) throw', 'if (doubt === null) throw'),
  ],
  [
    'load-stores-null-as-text',
    'an empty cell without quotes can be NULL',
    ['two kinds of empty cells is refused', 'only NULLs in CSV is refused'],
    load,
    ambiguity("if (text !== '') return undefined;", 'if (text !== null) return undefined;'),
  ],
  [
    'load-writes-before-its-check',
    'a file is checked before the first write',
    ['checked before anything is stored'],
    load,
    changeOf('cli/data/transfer/failures.ts')('bytes > 0 &&', 'bytes < 0 &&'),
  ],
  [
    'load-repeats-jobs',
    'queues are copied only on request',
    ['queues and locks are skipped'],
    load,
    command("ifAbsent ? 'skip' :", "ifAbsent ? 'copy' :"),
  ],
  [
    'load-guesses-null-of-mysql',
    'NULL of mysql --batch can be text',
    ['NULL of mysql --batch is refused'],
    load,
    table('throw new CommandFailure(AMBIGUOUS_NULL);', 'void AMBIGUOUS_NULL;'),
  ],
  [
    'load-stores-damaged-bytes',
    'U+FFFD in an export of Redis is refused',
    ['U+FFFD in a Redis value is refused'],
    load,
    redis('!options.allowsReplacement &&', 'options.allowsReplacement === null &&'),
  ],
  [
    'load-ignores-workers',
    'a worker stops the load of its queue',
    ['a worker stops a load'],
    load,
    loader('error instanceof WorkersFound', 'error === WorkersFound'),
  ],
  [
    'load-accepts-a-killed-dump',
    'a dump without its last record is refused',
    ['lacks records'],
    dumps,
    whole('open > 0', 'open > 1'),
  ],
  [
    'load-accepts-a-gap',
    'a dump with fewer records than its last one names is refused',
    ['lacks records'],
    dumps,
    whole('missing > 0', 'missing > 1'),
  ],
  [
    'load-lets-tokens-fall',
    'a load of all keys raises the versions above those of its source',
    ['exceed those of a loaded dump'],
    dumps,
    command('!prefix?.length', 'prefix?.length'),
  ],
  [
    'load-plan-raises-versions',
    'a plan changes nothing',
    ['a plan raises no version'],
    dumps,
    command('plan: plan !== undefined', 'plan: false'),
  ],
  [
    'dump-omits-receipts',
    'the dump of a prefix has the receipts of its request IDs',
    ['has its request IDs'],
    dumps,
    changeOf('cli/data/transfer/receipts.ts')('[receipts, prefix]', '[prefix]'),
  ],
  [
    'load-undoes-requests',
    'a load writes nothing if the cluster has other request IDs',
    ['does not undo later requests'],
    dumps,
    changeOf('cli/data/transfer/receipt-check.ts')('(live.hasOwn || hasKeys)', 'to.length < 0'),
  ],
  [
    'load-ignores-other-requests',
    'a load compares the request IDs outside its prefix',
    ['needs a choice unless the target is unused'],
    dumps,
    changeOf('cli/data/transfer/receipt-check.ts')('!putsBack && ', ''),
  ],
];

export const loads: readonly Sabotage[] = sabotagesOf(rows);
