/** @import { ClusterView, MoveProgress } from '@flotilla/wire' */
import { byId, make, setAttributes, setText } from './dom.js';
import { colourOf, groupAttributes } from './palette.js';
import { pluralText, rateText, sizeText } from './text.js';

/** One cell per shard, coloured by group. A moving shard fills with its target's colour, a pinned one has a marked corner, and one without a leader is empty. */

const map = byId('shards');
/** @type {ClusterView | undefined} */
let view;
/** @type {HTMLElement[]} */
let cells = [];
/** @type {readonly number[]} the shard of each cell */
let order = [];
/** The position of a cell. */
let selected = -1;

/** @param {ClusterView} view */
export function shardOrder({ ranges, owners }) {
  return ranges?.map(({ shard }) => shard) ?? [...owners.keys()];
}

/**
 * @param {ClusterView} next
 * @param {number | undefined} chosen the group whose shards are highlighted
 */
export function showShards(next, chosen) {
  view = next;
  const { owners, moves } = view;
  const shards = shardOrder(view);
  if (shards.join() !== order.join()) build(shards);
  const moving = new Map(moves.map((move) => [move.shard, move]));
  const pins = new Set(view.pinned);
  const leaderless = leaderlessGroups(view);
  setAttributes(map, { data: { chosen: chosen === undefined ? undefined : 'yes' } });
  order.forEach((shard, at) => {
    const owner = owners[shard] ?? 0;
    const cell = cells[at];
    if (cell === undefined) return;
    const move = moving.get(shard);
    const { data, style } = groupAttributes(owner);
    const isChosen = owner === chosen || move?.target === chosen;
    setAttributes(cell, {
      data: {
        ...data,
        owner: `${owner}`,
        moving: move === undefined ? undefined : 'yes',
        leaderless: leaderless.has(owner) ? 'yes' : undefined,
        pinned: pins.has(shard) ? 'yes' : undefined,
        chosen: isChosen && chosen !== undefined ? 'yes' : undefined,
      },
      style: { ...style, '--to': colourOf(move?.target ?? owner).hue, '--copied': `${shareOf(move)}%` },
    });
  });
  setText(byId('totals'), totalsText(view) + (pins.size === 0 ? '' : ` · ${pins.size} pinned`));
  describe();
}

/** @param {ClusterView} view */
function leaderlessGroups({ status }) {
  return new Set(
    status.groups.filter(({ leader, shards }) => leader === '' && shards > 0).map(({ gid }) => gid),
  );
}

/**
 * Sizes come from group leaders, so a total is a lower bound while one is missing or does not count keys.
 * @param {ClusterView} view
 */
function totalsText(view) {
  const { bytes, keys } = view;
  const isLed = leaderlessGroups(view).size === 0;
  const known = bytes.reduce((sum, each) => sum + each, 0);
  if (!isLed && known === 0) return 'size unknown';
  const size = `${isLed ? '' : 'at least '}${sizeText(known)}`;
  const counted = keys.filter((count) => count !== null);
  if (counted.length === 0) return size;
  const total = counted.reduce((sum, count) => sum + count, 0);
  return `${counted.length < keys.length ? 'at least ' : ''}${pluralText(total, 'key')} · ${size}`;
}

/** @param {MoveProgress | undefined} move */
export function shareOf(move) {
  if (move === undefined) return 0;
  if (move.state === 'cutting-over' || move.state === 'serving') return 100;
  return move.totalBytes === 0 ? 0 : Math.min(100, Math.round((100 * move.bytes) / move.totalBytes));
}

/** Approximate height of a map of many shards, in pixels. */
const HEIGHT = 460;

/** @param {readonly number[]} shards */
function build(shards) {
  const count = shards.length;
  const position = shards.indexOf(order[selected] ?? -1);
  order = shards;
  const size = Math.max(4, Math.min(34, Math.floor(Math.sqrt((HEIGHT * map.clientWidth) / count)) - 3));
  setAttributes(map, { style: { '--cell': `${size}px`, '--gap': size < 14 ? '1px' : '3px' } });
  cells = shards.map((shard) => {
    const cell = make('div', { class: 'shard' }, size >= 20 ? `${shard}` : '');
    cell.id = `shard-${shard}`;
    cell.role = 'option';
    cell.ariaLabel = `shard ${shard}`;
    return cell;
  });
  map.replaceChildren(...cells);
  select(position);
}

/** @param {number} position */
function select(position) {
  cells[selected]?.removeAttribute('aria-selected');
  selected = position;
  const cell = cells[position];
  cell?.setAttribute('aria-selected', 'true');
  if (cell === undefined) map.removeAttribute('aria-activedescendant');
  else map.setAttribute('aria-activedescendant', cell.id);
  describe();
}

function describe() {
  const line = byId('shard');
  const shard = order[selected];
  if (view === undefined || shard === undefined) {
    line.textContent = 'Select a shard to see its size and load.';
    return;
  }
  const { owners, operations, bytes, keys, moves, pinned } = view;
  const count = keys[shard] ?? null;
  const owner = owners[shard] ?? 0;
  const move = moves.find((each) => each.shard === shard);
  const details = [
    `shard ${shard}`,
    owner === 0 ? 'unassigned' : `group ${owner}`,
    ...(pinned.includes(shard) ? ['pinned'] : []),
    ...(count === null ? [] : [pluralText(count, 'key')]),
    ...(leaderlessGroups(view).has(owner)
      ? ['no leader']
      : [sizeText(bytes[shard] ?? 0), rateText(operations[shard] ?? 0)]),
  ];
  if (move !== undefined) details.push(`moving to group ${move.target}: ${move.state}, ${shareOf(move)} %`);
  line.textContent = details.join(' · ');
}

map.addEventListener('pointerover', ({ target }) => {
  if (target instanceof HTMLElement && target !== map) select(cells.indexOf(target));
});

map.addEventListener('keydown', (event) => {
  const columns = getComputedStyle(map).gridTemplateColumns.split(' ').length;
  const steps = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -columns, ArrowDown: columns };
  const step = steps[/** @type {keyof typeof steps} */ (event.key)];
  if (step === undefined) return;
  event.preventDefault();
  select(Math.max(0, Math.min(cells.length - 1, selected < 0 ? 0 : selected + step)));
});
