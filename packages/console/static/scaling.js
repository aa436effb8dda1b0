/** @import { ClusterView, MembershipChanges, OverallProgress } from '@flotilla/wire' */
/** @import { StoreRow } from './store-rows.js' */
import { byId, make, progressBar, renderIfChanged, setText } from './dom.js';
import { durationText, listText, pluralText, sizeText } from './text.js';

/** The progress of `flotilla scale`. Nothing records a run, so this shows the open changes, including those of other commands. */

/** @typedef {{ name: string, text: string, percent?: number, command?: string }} Line */

const REPLICAS_MAX = 5;

/**
 * @param {ClusterView} view
 * @param {readonly StoreRow[]} stores
 */
export function showScaling(view, stores) {
  const { joining, leaving, replicas, draining } = view.changes;
  const unwanted = stores.filter(({ id }) => draining.includes(id));
  const emptying = unwanted.filter(({ store }) => store.replicas > 0);
  const left = emptying.reduce((sum, { store }) => sum + store.replicas, 0);
  const open = [
    ...listLine('Joining', 'group', joining),
    ...listLine('Leaving', 'group', leaving),
    ...(view.progress === undefined ? [] : [movesLine(view.progress)]),
    ...replicaLines(view, replicas),
    ...listLine('Draining', 'store', idsOf(emptying), ` · ${pluralText(left, 'replica')} left`),
  ];
  const idle = idsOf(stores.filter(({ state }) => state === 'idle'));
  const advice = open.length === 0 ? { command: 'flotilla scale' } : {};
  const lines = [
    ...open,
    ...listLine('Drained', 'store', idsOf(unwanted.filter(({ store }) => store.replicas === 0))),
    ...listLine('Idle', 'store', idle, ' · no replicas').map((line) => ({ ...line, ...advice })),
  ];
  byId('scaling').hidden = lines.length === 0;
  setText(byId('scaling-state'), open.length === 0 ? 'no change in progress' : 'in progress');
  renderIfChanged(byId('scaling-lines'), lines, () => lines.map(itemOf));
}

/** @param {readonly StoreRow[]} stores */
function idsOf(stores) {
  return stores.map(({ id }) => id);
}

/**
 * @param {string} name
 * @param {string} noun
 * @param {readonly (string | number)[]} items
 * @returns {Line[]}
 */
function listLine(name, noun, items, suffix = '') {
  if (items.length === 0) return [];
  return [{ name, text: `${noun}${items.length > 1 ? 's' : ''} ${listText(items)}${suffix}` }];
}

/** @param {OverallProgress} progress */
function movesLine({ shards, totalShards, bytes, totalBytes, percent, isPaused, etaMs }) {
  const estimate = etaMs === undefined ? 'no estimate' : `about ${durationText(Math.max(1_000, etaMs))} left`;
  const parts = [
    `${percent} %`,
    `${shards} of ${pluralText(totalShards, 'shard')}`,
    `${sizeText(bytes)} of ${sizeText(totalBytes)}`,
    isPaused ? 'paused' : estimate,
  ];
  return { name: 'Moving shards', text: parts.join(' · '), percent };
}

/**
 * Lists the changes that are copying first.
 * @param {ClusterView} view
 * @param {MembershipChanges['replicas']} changes
 * @returns {Line[]}
 */
function replicaLines({ status }, changes) {
  const incoming = new Map(status.groups.map((group) => [group.gid, group.incoming]));
  const lines = changes.map(({ gid, from, to, isCancelling }) => {
    const name = gid === 0 ? 'Controller' : `Group ${gid}`;
    const gain = from === '' ? `adding a replica on ${to}` : `moving a replica from ${from} to ${to}`;
    const what = to === '' ? `removing the replica on ${from}` : gain;
    const { snapshot, match = 0 } = incoming.get(gid) ?? {};
    if (isCancelling) return { name, text: `${what} · cancelling` };
    if (snapshot === undefined) return { name, text: `${what} · ${match > 0 ? 'catching up' : 'waiting'}` };
    const { bytes, totalBytes } = snapshot;
    const percent = Math.round((100 * bytes) / Math.max(1, bytes, totalBytes));
    return { name, text: `${what} · ${sizeText(bytes)} of ${sizeText(totalBytes)}`, percent };
  });
  lines.sort((one, other) => (other.percent ?? -1) - (one.percent ?? -1));
  if (lines.length <= REPLICAS_MAX) return lines;
  const rest = { name: 'Other groups', text: pluralText(lines.length - REPLICAS_MAX, 'replica change') };
  return [...lines.slice(0, REPLICAS_MAX), rest];
}

/** @param {Line} line */
function itemOf({ name, text, percent, command }) {
  const detail = make('dd', {}, text);
  if (command !== undefined) detail.append('. To use all stores, run ', make('code', {}, command));
  const bar = percent === undefined ? '' : make('dd', {}, progressBar(percent, name));
  return make('div', {}, make('dt', {}, name), detail, bar);
}
