/** @import { ClusterView, GroupStatus, ReplicaStatus, StoreStatus, Traffic } from '@flotilla/wire' */
import { byId, make, renderIfChanged } from './dom.js';
import { groupAttributes } from './palette.js';
import { NO_VALUE, pluralText, rateText, sizeText } from './text.js';

/** The replica matrix: one column per store and one row per group. */

/** Lag, in entries, above which a replica is marked. Some entries are always in flight. */
const LAG_ENTRIES_MAX = 1_000;

/**
 * @param {ClusterView} view
 * @param {Traffic | undefined} traffic the latest
 * @param {{ chosen: number | undefined, choose: (gid: number) => void }} choice
 */
export function showFleet(view, traffic, { chosen, choose }) {
  const { stores, groups } = view.status;
  const heads = stores.map(({ storeId, address, up, region, zone }) => [storeId, address, up, region, zone]);
  renderIfChanged(byId('fleet-stores'), heads, () => [
    make(
      'tr',
      {},
      make('th', {}, 'Group'),
      ...stores.map(storeHead),
      make('th', { class: 'number' }, 'Load'),
    ),
  ]);
  const rows = groups.map((group) => [group.gid, group.shards, rateText(group.operations), marksOf(group)]);
  renderIfChanged(byId('fleet-groups'), [heads, rows, chosen], () =>
    groups.map((group) => groupRow(group, stores, group.gid === chosen, choose)),
  );
  const resources = resourcesOf(view, traffic);
  renderIfChanged(byId('fleet-resources'), resources, () =>
    Object.entries(resources).map(([name, values]) => {
      const head = make('th', {}, name);
      head.scope = 'row';
      return make('tr', {}, head, ...values.map((value) => make('td', {}, value)), make('td'));
    }),
  );
}

/**
 * Returns one text per store for each resource.
 * @param {ClusterView} view
 * @param {Traffic | undefined} traffic
 */
function resourcesOf({ status: { stores }, counters = [] }, traffic) {
  const cpu = new Map(traffic?.cpu.map(({ storeId, percent }) => [storeId, `${percent} %`]));
  const memory = new Map(counters.map(({ storeId, memoryBytes }) => [storeId, sizeText(memoryBytes)]));
  /** @param {(store: StoreStatus) => string | undefined} textOf */
  const row = (textOf) => stores.map((store) => (store.up ? textOf(store) : undefined) ?? NO_VALUE);
  return {
    CPU: row(({ storeId }) => cpu.get(storeId)),
    Memory: row(({ storeId }) => memory.get(storeId)),
    'Free disk': row(({ diskFreeBytes }) => sizeText(diskFreeBytes)),
  };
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
export function storeLink({ storeId, up }) {
  const link = make('a', { class: up ? '' : 'down' }, up ? storeId : `${storeId} (down)`);
  link.href = `#${new URLSearchParams({ store: storeId })}`;
  return link;
}

/** @param {StoreStatus} store */
function storeHead(store) {
  const { address, region, zone } = store;
  const head = make('th', {}, storeLink(store));
  head.append(make('small', {}, address), make('small', {}, [region, zone].filter(Boolean).join(' / ')));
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
  else button.append(make('span', { class: 'quiet' }, pluralText(shards, 'shard')));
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
