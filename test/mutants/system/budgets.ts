import { changeOf } from '../named/mutant.ts';
import { type Row, sabotagesOf } from './sabotage.ts';
import { still } from './worlds.ts';

const proposals = changeOf('host/replica/proposal-queue.ts');
const service = changeOf('store/rpc/service.ts');

const rows: readonly Row[] = [
  [
    'lost-proposals-keep-their-bytes',
    'proposals that end with a leadership count as uncommitted no more',
    ['budgets'],
    { ...still, faults: ['leader-cut'] },
    proposals('      this.#deps.budget.bytes -= pending.proposal.data.length;\n', ''),
  ],
  [
    'range-deletes-keep-their-keys',
    'a batch that ends gives back the keys that its range deletes were taken for',
    ['budgets'],
    still,
    service('    this.#rangeDeletes.keys -= keys;\n', ''),
  ],
];

/** What all groups of a store share: a leak harms nobody until, much later, everything is refused. */
export const budgets = sabotagesOf(rows);
