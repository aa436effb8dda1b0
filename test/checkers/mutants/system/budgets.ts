import { changeOf } from '../named/mutant.ts';
import { type Row, sabotagesOf } from './sabotage.ts';
import { still } from './worlds.ts';

const proposals = changeOf('host/replica/proposal-queue.ts');
const service = changeOf('store/rpc/service.ts');
const locks = changeOf('store/admission/lock-budget.ts');
const memory = { test: 'test/store/transactions/memory.integration.test.ts' };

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
    'lock-memory-taken-by-one-home',
    'the intents of a home take no more memory than remains free',
    ['leave room for other homes'],
    memory,
    locks('heldBytes > freeBytes', 'heldBytes * 0 > freeBytes'),
  ],
  [
    'lock-memory-ignores-proposals',
    'prepares count against the memory before they are applied',
    ['commit in turn'],
    memory,
    locks('this.#appliedIntentBytes + proposed.intentBytes', 'this.#appliedIntentBytes'),
  ],
  [
    'lock-memory-stops-the-oldest',
    'the oldest transaction may exceed the memory for intents',
    ['commit in turn'],
    memory,
    locks('priority <= Math.min(oldest, proposed.oldest)', 'priority < 0 * oldest'),
  ],
  [
    'lock-memory-admits-all-waiters',
    'a waiter gets a place only if there is memory for it',
    ['waiters beyond their share'],
    memory,
    locks('if (locks.knows(command)) return true;', 'if (command.key.length > 0) return true;'),
  ],
  [
    'lock-memory-admits-all-tickets',
    'a transaction gets a ticket only if there is memory for it',
    ['refuse tickets beyond their share'],
    memory,
    changeOf('store/transactions/key-queue-service.ts')('this.#bytes >= this.#limit.bytes', 'false'),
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
