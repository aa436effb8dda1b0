/** @import { QueueTable } from '@flotilla/wire/internal/work-queues' */
/** @import { Column } from './table.js' */
import { bytesOfHex, keyText } from './bytes.js';
import { byId, make, renderIfChanged, setText } from './dom.js';
import { LatestRequest } from './request.js';
import { compareNames, numberColumn, Table } from './table.js';
import { countText, durationText } from './text.js';

/** One row per work queue. Stores count jobs only on request, so the list is requested only while its page is open. */

const PERIOD_MS = 5_000;
const ROWS_MAX = 50;

/** @typedef {ReturnType<typeof queueRows>[number]} QueueRow */

/**
 * @param {string} name
 * @param {'due' | 'delayed' | 'running' | 'failed'} state
 * @param {string} [width]
 * @returns {Column<QueueRow>}
 */
function countColumn(name, state, width = '') {
  return {
    name,
    class: `number ${width}`,
    value: (row) => row[state],
    inputs: ({ countMax }) => countMax,
    cell: (row) => [countText(row[state]) + (row[state] >= row.countMax ? '+' : '')],
  };
}

/** @type {readonly Column<QueueRow>[]} */
const columns = [
  {
    name: 'Queue',
    class: 'text',
    value: ({ name }) => name,
    cell: ({ name }) => [make('span', { class: name === undefined ? 'quiet' : 'key' }, name ?? 'hidden')],
  },
  {
    name: 'Namespace',
    class: 'text',
    value: ({ namespace }) => namespace,
    cell: ({ namespace }) => [make('span', { class: 'key' }, namespace)],
  },
  countColumn('Due', 'due'),
  numberColumn('Oldest due', (row) => (row.due === 0 ? undefined : row.oldestDueMs), durationText),
  countColumn('Running', 'running', 'medium'),
  countColumn('Delayed', 'delayed', 'medium'),
  countColumn('Failed', 'failed'),
];

const card = byId('queues');
const table = new Table(card, 'queues', columns, ROWS_MAX);
const request = new LatestRequest();
let dueAtMs = 0;

/**
 * Called with each view of the cluster, which is about once a second.
 * @param {boolean} isOpen
 */
export async function showQueues(isOpen) {
  if (!isOpen) {
    request.cancel();
    dueAtMs = 0;
    // The counts would be old when the page opens again.
    byId('queues-table').hidden = true;
    setText(byId('queues-status'), 'Counting jobs …');
  }
  if (!isOpen || performance.now() < dueAtMs) return;
  dueAtMs = Number.POSITIVE_INFINITY;
  /** @type {{ body?: QueueTable, error?: string | undefined } | undefined} */
  const response = await request.get('/client/queues', {});
  if (response === undefined) return;
  dueAtMs = performance.now() + PERIOD_MS;
  const { body, error = '' } = response;
  const rows = queueRows(body?.rows ?? []);
  const notes = body?.notes ?? [];
  setText(byId('queues-error'), error);
  const none =
    notes.length === 0 ? 'No queues were found.' : 'The list is incomplete, so there may be queues.';
  setText(byId('queues-status'), body?.rows.length === 0 ? none : '');
  const commands = rows.flatMap(({ command }) => command ?? []).slice(0, ROWS_MAX);
  renderIfChanged(byId('queues-failed'), commands, () =>
    commands.map((command) => make('p', {}, 'To see the failed jobs, run ', make('code', {}, command))),
  );
  renderIfChanged(byId('queues-notes'), notes, () => notes.map((note) => make('p', {}, note)));
  byId('queues-table').hidden = rows.length === 0;
  table.show(rows);
}

/** @param {QueueTable['rows']} queues */
function queueRows(queues) {
  const rows = queues.map((queue, at) => {
    const name = queue.name === undefined ? undefined : keyText(bytesOfHex(queue.name));
    const namespace = keyText(bytesOfHex(queue.namespace ?? ''));
    const id = name === undefined ? `${at}` : `${queue.namespace} ${queue.name}`;
    return { ...queue, id, words: [name ?? '', namespace], name, namespace };
  });
  return rows.sort(
    (one, other) =>
      other.oldestDueMs - one.oldestDueMs ||
      compareNames(one.namespace, other.namespace) ||
      compareNames(one.name ?? '', other.name ?? ''),
  );
}
