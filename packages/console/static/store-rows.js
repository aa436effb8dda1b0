/** @import { ClusterView, StoreStatus, Traffic } from '@flotilla/wire' */
import { replicaSizes, replicasOf } from './replicas.js';
import { compareNames } from './table.js';

/** @typedef {ReturnType<typeof storeRows>[number]} StoreRow */

/** The most urgent first. */
export const storeStates = /** @type {const} */ ([
  'down',
  'warning',
  'lagging',
  'draining',
  'drained',
  'idle',
  'up',
]);

/**
 * Derives the state and load of each store. The result is sorted by name.
 * @param {ClusterView} view
 * @param {Traffic | undefined} traffic the latest
 */
export function storeRows(view, traffic) {
  const { status, counters, changes } = view;
  const sizes = replicaSizes(view);
  const replicas = Map.groupBy(
    status.groups.flatMap((group) => replicasOf(group).map((replica) => ({ ...replica, group }))),
    ({ storeId }) => storeId,
  );
  const cpu = new Map(traffic?.cpu.map(({ storeId, percent }) => [storeId, percent]));
  // Like the throughput chart, this falls back to the load of the groups unless all stores were measured.
  const measured = traffic?.reads === null ? [] : traffic?.cpu;
  const accepted = new Map(measured?.map(({ storeId, operations }) => [storeId, operations]));
  const memory = new Map(counters.map(({ storeId, memoryBytes }) => [storeId, memoryBytes]));
  const findings = findingsByStore(view);
  const rows = status.stores.map((store) => {
    const { storeId: id, up, address, region = '', zone, node = '' } = store;
    const own = replicas.get(id) ?? [];
    const outage = status.problems.find(({ what }) => what === `region ${region} is down`);
    const finding = findings.get(id) ?? outage?.what ?? '';
    const state = stateOf(store, own, finding !== '', changes.draining.includes(id));
    const operations =
      accepted.get(id) ??
      own.reduce((sum, { group }) => sum + (group.leader === id ? group.operations : 0), 0);
    const held = own.filter(({ kind, group }) => kind !== 'new' && group.shards > 0);
    const bytes = held.reduce((sum, { group }) => sum + (sizes.get(group.gid) ?? 0), 0);
    return {
      id,
      store,
      state,
      finding,
      words: [id, state, address, region, zone, node],
      // Only leaders report sizes.
      bytes: held.every(({ group }) => group.leader !== '') ? bytes : undefined,
      usage: up
        ? { operations, cpu: cpu.get(id), memory: memory.get(id), free: store.diskFreeBytes }
        : undefined,
    };
  });
  const most = Math.max(1, ...rows.map(({ usage }) => usage?.operations ?? 0));
  return rows
    .map((row) => ({ ...row, share: `${Math.round((100 * (row.usage?.operations ?? 0)) / most)}%` }))
    .sort((one, other) => compareNames(one.id, other.id));
}

/**
 * Returns the most severe problem that names each store. Stores of all versions report problems only as text.
 * @param {ClusterView} view
 */
function findingsByStore({ status }) {
  const problems = status.problems.filter(({ severity }) => severity !== 'advice').reverse();
  return new Map(
    problems.flatMap(({ what }) => {
      const subject = what.replace(/^store \S+ (?:suspects|has a proof that) /, '');
      const matches = [...subject.matchAll(/\b(?:stores?|on) ([^\s,:]+)(?: and ([^\s,:]+))?|^(\S+) has /g)];
      return matches.flatMap(([, ...names]) => names.map((name) => /** @type {const} */ ([name, what])));
    }),
  );
}

/**
 * @param {StoreStatus} store
 * @param {ReturnType<typeof replicasOf>} replicas
 * @param {boolean} hasFinding
 * @param {boolean} isDraining
 * @returns {typeof storeStates[number]}
 */
function stateOf({ up }, replicas, hasFinding, isDraining) {
  if (!up) return 'down';
  if (hasFinding) return 'warning';
  if (replicas.some(({ kind, mark }) => mark === 'behind' || (kind === 'voter' && mark === 'unknown')))
    return 'lagging';
  if (isDraining) return replicas.length > 0 ? 'draining' : 'drained';
  return replicas.length > 0 ? 'up' : 'idle';
}
