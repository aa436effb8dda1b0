import { changeOf } from '../named/mutant.ts';
import { type Row, sabotagesOf } from './sabotage.ts';
import { still } from './worlds.ts';

const proposals = changeOf('host/replica/proposal-queue.ts');
const service = changeOf('store/rpc/service.ts');

const rows: readonly Row[] = [
  [
    'lost-proposals-keep-their-bytes',
    'proposals dropped on loss of leadership release their byte budget',
    ['budgets'],
    { ...still, faults: ['leader-cut'] },
    proposals('      this.#deps.budget.bytes -= pending.proposal.data.length;\n', ''),
  ],
  [
    'range-deletes-keep-their-keys',
    'a completed batch releases the key budget of its range deletes',
    ['budgets'],
    still,
    service('    this.#rangeDeletes.keys -= rangeKeys;\n', ''),
  ],
  [
    'reads-keep-their-bytes',
    'an evaluated batch of reads releases its part of the memory bound',
    ['budgets'],
    still,
    service('    this.#readBytes -= READ_BATCH_BYTES + bytes;\n', ''),
  ],
  [
    'memory-bound-ignores-other-holders',
    'the limit of a queue is what the other holders leave',
    ['the limits of the queues fall'],
    { test: 'packages/store/src/node/memory-bound.test.ts' },
    changeOf('store/node/memory-bound.ts')('left - usedBytes()', 'left'),
  ],
  [
    'arriving-requests-grow-together',
    'the senders of large requests take turns while memory is short',
    ['take turns'],
    { test: 'packages/transport/src/admission/arriving-requests.test.ts' },
    changeOf('transport/admission/arriving-requests.ts')('this.#turns.size >= this.#turnsMax', 'false'),
  ],
];

/**
 * Budgets shared by all groups of a store. A leak has no symptom until, much later, all requests are
 * rejected.
 */
export const budgets = sabotagesOf(rows);
