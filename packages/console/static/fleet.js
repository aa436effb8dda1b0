/** @import { ClusterView, GroupStatus, ReplicaStatus, StoreStatus } from '@flotilla/wire' */
import { byId, make, renderIfChanged } from './dom.js';
import { groupAttributes } from './palette.js';
import { rateText, sizeText } from './text.js';

/** The replica matrix: one column per store and one row per group. */

/** Lag, in entries, above which a replica is marked. Some entries are always in flight. */
const LAG_ENTRIES_MAX = 1_000;

/**
 * @param {ClusterView} view
 * @param {{ chosen: number | undefined, choose: (gid: number) => void }} choice
 */
export function showFleet({ status }, { chosen, choose }) {
  const { stores, groups } = status;
  const inputs = [
    stores.map(({ storeId, address, up, zone, diskFreeBytes }) => [
      storeId,
      address,
      up,
      zone,
      diskFreeBytes >> 28,
    ]),
    groups.map((group) => [
      group.gid,
      group.leader,
      group.shards,
      Math.round(group.operations),
      marksOf(group),
    ]),
    chosen,
  ];
  renderIfChanged(byId('fleet'), inputs, () => [
    make(
      'thead',
      {},
      make('tr', {}, make('th', {}, 'Group'), ...stores.map(storeHead), make('th', {}, 'Load')),
    ),
    make('tbody', {}, ...groups.map((group) => groupRow(group, stores, group.gid === chosen, choose))),
  ]);
}

/** @param {GroupStatus} group */
function marksOf({ replicas, commitIndex }) {
  return replicas.map((replica) => [replica.storeId, markOf(replica, commitIndex)]);
}

/**
 * @param {ReplicaStatus} replica
 * @param {number} commitIndex
 */
function markOf({ role, match }, commitIndex) {
  return role === 'follower' && match > 0 && match < commitIndex - LAG_ENTRIES_MAX ? 'behind' : role;
}

/** @param {StoreStatus} store */
function storeHead({ storeId, up, address, zone, diskFreeBytes }) {
  const where = zone === '' ? address : `${address}, ${zone}`;
  const state = up ? `${sizeText(diskFreeBytes)} free` : 'down';
  const head = make(
    'th',
    { class: up ? '' : 'down' },
    storeId,
    make('small', {}, where),
    make('small', {}, state),
  );
  head.scope = 'col';
  return head;
}

/**
 * @param {GroupStatus} group
 * @param {readonly StoreStatus[]} stores
 * @param {boolean} isChosen
 * @param {(gid: number) => void} choose
 */
function groupRow(group, stores, isChosen, choose) {
  const { gid, replicas, commitIndex, shards, operations } = group;
  const name = gid === 0 ? 'controller' : `${gid}`;
  const button = make(
    'button',
    { class: 'group' },
    make('i', { class: 'swatch', ...groupAttributes(gid) }),
    name,
  );
  if (gid === 0) button.disabled = true;
  else button.append(make('span', { class: 'quiet' }, `${shards} ${shards === 1 ? 'shard' : 'shards'}`));
  button.type = 'button';
  button.ariaPressed = `${isChosen}`;
  button.onclick = () => choose(gid);
  const cells = stores.map(({ storeId }) => {
    const replica = replicas.find((each) => each.storeId === storeId);
    if (replica === undefined) return make('td');
    const mark = make('i', { class: `mark ${markOf(replica, commitIndex)}` });
    mark.role = 'img';
    mark.ariaLabel = markOf(replica, commitIndex);
    return make('td', {}, mark);
  });
  const load = make('td', { class: 'number' }, gid === 0 ? '' : rateText(operations));
  return make(
    'tr',
    { data: { chosen: isChosen ? 'yes' : undefined } },
    make('td', {}, button),
    ...cells,
    load,
  );
}
