/** @import { ClusterView } from '@flotilla/wire' */
/** @import { Column } from './table.js' */
import { bytesOfHex, keyText } from './bytes.js';
import { byId, make } from './dom.js';
import { groupAttributes } from './palette.js';
import { numberColumn, SHORT_ROWS, Table } from './table.js';
import { countText, rateText, sizeText } from './text.js';

/** One row per shard of the range layout, in key order. */

/** @typedef {ReturnType<typeof rangeRows>[number]} RangeRow */

/**
 * @param {string} name
 * @param {(row: RangeRow) => string} boundOf
 * @param {string} unbounded
 * @returns {Column<RangeRow>}
 */
function boundColumn(name, boundOf, unbounded) {
  return {
    name,
    class: 'text',
    value: ({ position }) => position,
    inputs: boundOf,
    cell: (row) => [
      make('span', { class: boundOf(row) === '' ? 'quiet' : 'key' }, boundOf(row) || unbounded),
    ],
  };
}

/** @type {readonly Column<RangeRow>[]} */
const columns = [
  { name: 'Shard', class: 'text', value: ({ shard }) => shard },
  boundColumn('From', (row) => row.from, 'start'),
  boundColumn('To', (row) => row.to, 'end'),
  { name: 'Hash', class: 'text medium', value: ({ hash }) => hash },
  {
    name: 'Group',
    class: 'text',
    value: ({ gid }) => gid,
    cell: ({ gid }) =>
      gid === 0 ? ['none'] : [make('i', { class: 'swatch', ...groupAttributes(gid) }), `${gid}`],
  },
  numberColumn('Keys', ({ usage }) => usage?.keys, countText, 'medium'),
  numberColumn('Data', ({ usage }) => usage?.bytes, sizeText),
  numberColumn('Load', ({ usage }) => usage?.operations, rateText),
  { name: 'Note', class: 'text medium', value: ({ note }) => note },
];

const card = byId('ranges');
const table = new Table(card, 'ranges', columns, SHORT_ROWS);

/** @param {ClusterView} view */
export function showRanges(view) {
  card.hidden = view.ranges === undefined;
  table.show(rangeRows(view));
}

/** @param {ClusterView} view */
function rangeRows({ ranges = [], status, owners, keys, bytes, operations, pinned }) {
  const pins = new Set(pinned);
  return ranges.map((range, position) => {
    const { shard, modulus, residue } = range;
    const obstacle = status.unsplit?.find((each) => each.shard === shard)?.reason;
    const from = keyText(bytesOfHex(range.from));
    const to = keyText(bytesOfHex(range.to ?? ''));
    const count = keys[shard] ?? null;
    const reason = obstacle === undefined ? '' : `not split: ${obstacle}`;
    const state = status.split?.shard === shard && !status.split.cancelling ? 'splitting' : reason;
    const note = [pins.has(shard) ? 'pinned' : '', state].filter((part) => part !== '').join(', ');
    return {
      id: `${shard}`,
      words: [`${shard}`, from, to, note],
      shard,
      position,
      from,
      to,
      hash: modulus === 1 ? '' : `${residue} mod ${modulus}`,
      gid: owners[shard] ?? 0,
      usage: count === null ? undefined : { keys: count, bytes: bytes[shard], operations: operations[shard] },
      note,
    };
  });
}
