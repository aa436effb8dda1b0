import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const build = changeOf('client/collections/build.ts');
const partition = changeOf('client/collections/build-partition.ts');
const migrate = changeOf('client/collections/migrate.ts');
const pages = changeOf('client/collections/pages.ts');
const write = changeOf('client/collections/write-record.ts');

const model: Script = { test: 'test/store/collections/model/seeds.integration.test.ts' };
const races: Script = { test: 'test/store/collections/races.test.ts' };
const changing: Script = { test: 'test/store/collections/changing.test.ts' };
const table = ['agree with a table'];

const rows: readonly Row[] = [
  [
    'collection-keeps-former-entry',
    'a write deletes the former entries of its record',
    table,
    model,
    write('tx.delete(prefix + from);', 'void from;'),
  ],
  [
    'collection-maintains-declared-indexes',
    'a writer maintains the indexes that it does not declare',
    table,
    model,
    write(
      "definition.indexes.filter(({ state }) => state !== 'dropping')",
      "definition.indexes.filter(({ name, state }) => state !== 'dropping' && model.indexes.some((own) => own.name === name))",
    ),
  ],
  [
    'collection-maintains-ready-indexes',
    'a writer maintains an index during its build',
    ['until its build has finished'],
    changing,
    write(
      "definition.indexes.filter(({ state }) => state !== 'dropping')",
      "definition.indexes.filter(({ state }) => state === 'ready')",
    ),
  ],
  [
    'collection-indexes-schema-output',
    'entries are computed from the stored JSON',
    table,
    model,
    write('entryOf(model, index, address, after.json)', 'entryOf(model, index, address, after.value)'),
  ],
  [
    'collection-queries-unfinished-index',
    'a query of an index that is not ready throws',
    ['until its build has finished'],
    changing,
    pages("stored?.state !== 'ready'", 'stored === undefined'),
  ],
  [
    'collection-drops-undeclared-indexes',
    'a build drops no index that its process does not declare',
    ['until its build has finished'],
    changing,
    build(
      'const indexes = [...current.indexes];',
      "const indexes = current.indexes.map((index): StoredIndex => declared.some(({ name }) => name === index.name) ? index : { ...index, state: 'dropping' });",
    ),
  ],
  [
    'collection-queries-other-definition',
    'two definitions under one name are an error',
    ['two definitions'],
    changing,
    pages('checkSameIndex(model, declared, stored);', ''),
  ],
  [
    'collection-cursor-repeats',
    'a cursor continues after the last record of its page',
    table,
    model,
    changeOf('client/collections/query.ts')('from: keyAfter(key)', 'from: key'),
  ],
  [
    'collection-cursor-skips',
    'a cursor names the last record of its page, not the one that was read beyond it',
    table,
    model,
    pages('rows[size - 1]', 'rows[size]'),
  ],
  [
    'collection-page-of-two-instants',
    'a page reads its entries and their records at one instant',
    ['moves within its index'],
    races,
    pages(
      '(await runTransaction(model.scope, body, limit.next()))',
      "(await body(new (await import('../transactions/run.ts')).OpenTransaction(model.scope, {})))",
    ),
  ],
  [
    'collection-page-sees-later-write',
    'in a transaction, a write waits for earlier queries',
    ['called after it'],
    races,
    changeOf('client/collections/transaction.ts')(
      'this.#checkShape(options), queries]',
      'this.#checkShape(options)]',
    ),
  ],
  [
    'collection-partition-ignores-catalog',
    'the first write of a partition checks the catalog',
    ['could not find it'],
    races,
    write(
      'tx.getMany([key, prefix + POSITION])',
      "import('../calls/many-keys.ts').then(({ getMany }) => getMany(model.scope, [key], options))",
    ),
  ],
  [
    'collection-insert-ignores-definition',
    'an insert without reads checks the version of the definition',
    ['had last read the partition'],
    races,
    changeOf('client/collections/commit.ts')('checks.push(', 'if (assumed === undefined) checks.push('),
  ],
  [
    'collection-insert-ignores-duplicates',
    'an insert without reads checks that its keys are absent',
    table,
    model,
    changeOf('client/collections/commit.ts')('checks.push(', 'if (assumed !== undefined) checks.push('),
  ],
  [
    'collection-keeps-position',
    'a new index resets the position of a build',
    ['before its position'],
    races,
    partition('hasNew || ', ''),
  ],
  [
    'collection-leaves-position',
    'the position is deleted with the last index that is being built',
    ['none of its keys'],
    races,
    partition("hasNew || !indexes.some(({ state }) => state === 'building')", 'hasNew'),
  ],
  [
    'collection-deletes-foreign-entry',
    'during a build, a record deletes only a unique entry that it owns',
    ['entry of its duplicate'],
    races,
    write(' && otherOwner(from) === undefined', ''),
  ],
  [
    'collection-build-ignores-duplicates',
    'a build of a unique index ends at a duplicate',
    ['reads together'],
    races,
    partition('if (owner !== id)', 'if (false)'),
  ],
  [
    'collection-build-refuses-writer',
    'an index that is not ready refuses no write',
    ['refuses no writer'],
    changing,
    write(" && move.index.state === 'ready'", ''),
  ],
  [
    'collection-build-misses-conflict',
    'a write that cannot enter an unfinished index restarts its build',
    ['refuses no writer'],
    changing,
    write('failed.length > 0', 'false'),
  ],
  [
    'collection-failed-build-stays',
    'a failed build removes its index from all partitions',
    ['refuses no writer'],
    changing,
    build('await settle(model, work, false);\n    error', 'error'),
  ],
  [
    'collection-single-visit',
    'a build visits the partitions again after a change of the catalog',
    ['partitions again'],
    races,
    build('version === (record?.version ?? 0)', 'true'),
  ],
  [
    'collection-drop-leaves-entries',
    'a drop deletes the entries before it forgets the index',
    table,
    model,
    partition('tx.delete(prefix + key);', 'void key;'),
  ],
  [
    'collection-migration-repeats',
    'a migration continues after its stored position',
    ['each record once'],
    changing,
    migrate(
      'const position = positions.get(name);',
      'const position = positions.get(name) === true ? undefined : positions.get(name);',
    ),
  ],
  [
    'collection-migrates-new-partition',
    'a new partition needs no migration that has started',
    ['each record once'],
    changing,
    write('finished.length > 0', 'false'),
  ],
];

/** The invariants of collections, and the rules of their builds, drops and migrations. */
export const collections: readonly Sabotage[] = sabotagesOf(rows);
