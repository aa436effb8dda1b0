/** @import { ClusterView, GroupStatus, LoadColumn } from '@flotilla/wire' */
/** @import { StoreRow } from './store-rows.js' */
import { Charts } from './charts.js';
import { byId, factsOf, make, renderIfChanged, setText } from './dom.js';
import { historyOf } from './history.js';
import { groupAttributes } from './palette.js';
import { replicasOf } from './replicas.js';
import { LatestRequest } from './request.js';
import { countText, latencyText, NO_VALUE, rateText, sentence, sizeText } from './text.js';

/** The page of one store: its properties, its own traffic and its replicas. */

/** Stores take a sample this often. */
const REFRESH_MS = 10_000;

const charts = new Charts(byId('store-charts'), ['throughput', 'latency', 'errors', 'cpu', 'memory']);
const request = new LatestRequest();
/** @type {{ storeId: string, askedAtMs: number, columns: readonly LoadColumn[] }} */
let traffic = { storeId: '', askedAtMs: 0, columns: [] };

/**
 * @param {ClusterView} view
 * @param {readonly StoreRow[]} stores
 * @param {string} storeId
 * @param {number} spanMs
 */
export function showStore(view, stores, storeId, spanMs) {
  const store = stores.find(({ id }) => id === storeId);
  setText(byId('store-finding'), sentence(store?.finding ?? ''));
  setText(
    byId('store-title'),
    store === undefined ? `The cluster has no store ${storeId}.` : `Store ${storeId}`,
  );
  byId('store-body').hidden = store === undefined;
  const facts = store === undefined ? {} : propertiesOf(store);
  renderIfChanged(byId('store-facts'), facts, () => factsOf(facts));
  if (store === undefined) return;
  const rows = view.status.groups.flatMap((group) => replicaOf(group, storeId));
  byId('replicas-card').hidden = rows.length === 0;
  renderIfChanged(byId('store-replicas'), rows, () => rows.map(replicaRow));
  if (traffic.storeId !== storeId) traffic = { storeId, askedAtMs: 0, columns: [] };
  const draw = () => charts.show(historyOf(traffic.columns, [], view.atMs, spanMs));
  draw();
  if (Math.abs(Date.now() - traffic.askedAtMs) >= REFRESH_MS) void refresh().then(draw);
}

async function refresh() {
  const asked = traffic;
  asked.askedAtMs = Date.now();
  /** @type {{ body?: readonly LoadColumn[], error?: string | undefined } | undefined} */
  const result = await request.get(`/console/traffic?${new URLSearchParams({ store: asked.storeId })}`);
  if (result === undefined) return;
  // The hour before a store failed stays on the page.
  if (result.body?.length) asked.columns = result.body;
  const empty = 'the store reports no history: it has just started or cannot be reached';
  setText(byId('store-note'), sentence(result.error ?? (result.body?.length === 0 ? empty : '')));
}

/**
 * @param {StoreRow} row
 * @returns {Record<string, string>}
 */
function propertiesOf({ store, state, bytes }) {
  const { up, address, region, zone, node, clockAheadMs } = store;
  const location = [region, zone, node].filter(Boolean).join(' / ') || NO_VALUE;
  const known = { State: state, Address: address, Location: location };
  if (!up) return known;
  /** @param {number} ms */
  const measured = (ms) => (ms === 0 ? NO_VALUE : latencyText(Number(ms.toPrecision(2))));
  return {
    ...known,
    Version: store.version,
    Replicas: countText(store.replicas),
    'Groups led': countText(store.leaders),
    Data: bytes === undefined ? NO_VALUE : sizeText(bytes),
    'Free disk': `${sizeText(store.diskFreeBytes)} of ${sizeText(store.diskTotalBytes)}`,
    'Log sync': measured(store.syncMs),
    'Slowest round trip': measured(store.roundTripMs),
    'Clock offset': `${clockAheadMs >= 0.5 ? '+' : ''}${Math.round(clockAheadMs)} ms`,
  };
}

/**
 * Returns the table row of the store's replica, if it has one.
 * @param {GroupStatus} group
 * @param {string} storeId
 */
function replicaOf(group, storeId) {
  const { gid, replicas, learners = [], incoming, commitIndex, shards, operations } = group;
  const replica = [...replicas, ...learners, incoming].find((each) => each?.storeId === storeId);
  if (replica === undefined) return [];
  const { role, match, snapshot } = replica;
  const entries = match === 0 ? NO_VALUE : countText(Math.max(0, commitIndex - match));
  const lag =
    snapshot === undefined
      ? entries
      : `snapshot, ${sizeText(snapshot.bytes)} of ${sizeText(snapshot.totalBytes)}`;
  const load = gid === 0 ? ['', ''] : [countText(shards), rateText(operations)];
  const shown = replicasOf(group).find((each) => each.storeId === storeId);
  const name = role === 'unknown' ? 'not reporting' : shown?.kind === 'read' ? 'read replica' : role;
  return [{ gid, name, mark: shown?.mark, figures: [role === 'leader' ? '0' : lag, ...load] }];
}

/** @param {ReturnType<typeof replicaOf>[number]} replica */
function replicaRow({ gid, name, mark, figures }) {
  const swatch = make('i', { class: 'swatch', ...groupAttributes(gid) });
  return make(
    'tr',
    {},
    make('td', {}, make('span', { class: 'group' }, swatch, gid === 0 ? 'controller' : `${gid}`)),
    make('td', { class: 'text' }, make('i', { class: `mark ${mark}` }), ` ${name}`),
    ...figures.map((text) => make('td', { class: 'number' }, text)),
  );
}
