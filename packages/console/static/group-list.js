/** @import { ClusterView } from '@flotilla/wire' */
/** @import { Column } from './table.js' */
import { byId, linkTo, make } from './dom.js';
import { groupAttributes } from './palette.js';
import { replicaSizes, replicasOf } from './replicas.js';
import { numberColumn, SHORT_ROWS, Table } from './table.js';
import { countText, rateText, sizeText } from './text.js';

/** One row per group, which names the stores of all its replicas. */

/** @typedef {ReturnType<typeof groupRows>[number]} GroupRow */
/** @typedef {{ chosen: number | undefined, choose: (gid: number) => void }} Choice */

/** @type {readonly Column<GroupRow>[]} */
const columns = [
  {
    name: 'Group',
    class: 'text',
    value: ({ gid }) => gid,
    inputs: ({ isChosen }) => isChosen,
    cell: nameCell,
  },
  {
    name: 'Replicas',
    class: 'text',
    value: ({ leader }) => leader || undefined,
    inputs: ({ replicas, state }) => [replicas, state],
    cell: ({ replicas, state }) => {
      const badge = state === '' ? '' : make('span', { class: 'badge', data: { state } }, state);
      return [make('div', { class: 'replicas' }, ...replicas.map(replicaLink), badge)];
    },
  },
  numberColumn('Shards', ({ shards }) => shards, countText, 'medium'),
  numberColumn('Data', ({ usage }) => usage?.bytes, sizeText, 'wide'),
  numberColumn('Shard load', ({ usage }) => usage?.operations, rateText),
];

const table = new Table(byId('groups'), 'groups', columns, SHORT_ROWS);

/**
 * @param {ClusterView} view
 * @param {Choice} choice
 */
export function showGroups(view, choice) {
  table.show(groupRows(view, choice).sort((one, other) => urgencyOf(one) - urgencyOf(other)));
}

/**
 * @param {ClusterView} view
 * @param {Choice} choice
 */
function groupRows(view, { chosen, choose }) {
  const sizes = replicaSizes(view);
  return view.status.groups.map((group) => {
    const { gid, leader, shards, operations } = group;
    const id = gid === 0 ? 'controller' : `${gid}`;
    const replicas = replicasOf(group);
    const change = /** @type {const} */ (['joining', 'leaving']).find((name) =>
      view.changes[name].includes(gid),
    );
    const state = leader === '' ? 'no leader' : (change ?? '');
    return {
      id,
      gid,
      leader,
      replicas,
      state,
      words: [id, state, ...replicas.map(({ storeId }) => storeId)],
      shards: gid === 0 ? undefined : shards,
      usage: gid === 0 || leader === '' ? undefined : { operations, bytes: sizes.get(gid) ?? 0 },
      isChosen: gid === chosen,
      choose: () => choose(gid),
    };
  });
}

/** @param {GroupRow} row */
function urgencyOf({ leader, replicas, state }) {
  if (leader === '') return 0;
  if (replicas.some(({ mark }) => mark === 'unknown' || mark === 'behind')) return 1;
  return state !== '' || replicas.some(({ kind }) => kind === 'new') ? 2 : 3;
}

/** @param {GroupRow} row */
function nameCell({ id, gid, isChosen, choose }) {
  if (gid === 0) return [id];
  const button = make(
    'button',
    { class: 'group' },
    make('i', { class: 'swatch', ...groupAttributes(gid) }),
    id,
  );
  button.ariaPressed = `${isChosen}`;
  button.onclick = choose;
  return [button];
}

/** @param {GroupRow['replicas'][number]} replica */
function replicaLink({ storeId, kind, mark }) {
  const sign = Object.assign(make('i', { class: `mark ${mark}` }), { role: 'img', ariaLabel: mark });
  return linkTo(
    { store: storeId },
    sign,
    storeId,
    kind === 'voter' ? '' : make('small', { class: 'quiet' }, ` ${kind}`),
  );
}
