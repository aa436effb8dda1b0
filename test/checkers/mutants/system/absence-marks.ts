import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const marks = changeOf('store/transactions/absence-marks.ts');
const markAbsent = changeOf('client/transactions/mark-absent.ts');

const script: Script = { test: 'test/store/transactions/absence-marks.test.ts' };

const rows: readonly Row[] = [
  [
    'absence-mark-survives-a-write',
    'a plain write ends the mark of its key',
    ['any write of its key'],
    script,
    marks('if (this.#marks.size > 0) this.#drop(binaryText(key));', ''),
  ],
  [
    'absence-mark-survives-a-transaction',
    'only the transaction that has written a key keeps its mark',
    ['any write of its key'],
    script,
    marks('(mark.writer === undefined || mark.writer === writer())', 'true'),
  ],
  [
    'absence-mark-survives-its-term',
    'a mark is valid only in the term that issued it',
    ['another leader'],
    script,
    marks('raft.term, shard', 'shard'),
  ],
  [
    'absence-mark-survives-a-move',
    'a mark is valid only at the epoch that issued it',
    ['another leader'],
    script,
    marks('shard, status.epoch', 'shard'),
  ],
  [
    'absence-mark-precedes-admitted-writes',
    'a commit proves the absence of a marked key',
    ['not yet applied'],
    script,
    markAbsent("import { commit } from './commit.ts'", "import { peekMany } from '../calls/many-keys.ts'"),
    markAbsent(
      '(await commit(scope, request, {})) !== undefined',
      '(await peekMany(scope, names, {})).some((record) => record !== undefined)',
    ),
  ],
];

/** A transaction that assumes an absent key commits only if nobody has written it. */
export const absenceMarks: readonly Sabotage[] = sabotagesOf(rows);
