/** @import { ClusterView } from '@flotilla/wire' */
/** @import { History } from './history.js' */
import { Charts } from './charts.js';
import { connect } from './connection.js';
import { byId } from './dom.js';
import { showGroups } from './group-list.js';
import { extendHistory, historyOf } from './history.js';
import { showKeys } from './key-list.js';
import { showOffline, showOnline } from './offline.js';
import { showQueues } from './queue-list.js';
import { showRanges } from './range-list.js';
import { showScaling } from './scaling.js';
import { shardOrder, showShards } from './shards.js';
import { showOmissions, showState } from './state.js';
import { showStore } from './store.js';
import { StoreList } from './store-list.js';
import { storeRows } from './store-rows.js';
import { SHORT_ROWS } from './table.js';
import { showTime } from './time.js';
import { showUsage } from './usage.js';
import { showUsers } from './users.js';

/**
 * The page is rendered from the latest view, the recent history and the URL fragment, which is empty or one of
 * `#group=GID`, `#store`, `#store=ID`, `#queues`, `#usage` and `#keys=PREFIX&delimiter=TEXT&after=KEY&record=KEY`.
 */

/** @type {ClusterView | undefined} */
let view;
/** @type {History | undefined} */
let past;

const charts = new Charts(byId('charts'), ['throughput', 'latency', 'errors']);
const firstStores = new StoreList(byId('stores'), SHORT_ROWS);
const allStores = new StoreList(byId('all-stores'), Number.POSITIVE_INFINITY);
const span = /** @type {HTMLSelectElement} */ (byId('span'));

function fragment() {
  return new URLSearchParams(location.hash.slice(1));
}

function currentPage() {
  return ['store', 'keys', 'queues', 'usage'].find((name) => fragment().has(name)) ?? 'overview';
}

function draw() {
  const page = currentPage();
  for (const name of ['overview', 'store', 'keys', 'queues', 'usage']) {
    byId(`${name}-page`).hidden = name !== page;
    byId(`${name}-link`).ariaCurrent = name === page ? 'page' : null;
  }
  const storeId = fragment().get('store');
  byId('all-stores').hidden = storeId !== '';
  byId('one-store').hidden = !storeId;
  byId('summary').hidden = page !== 'overview' && !storeId;
  // No request is sent before the store has accepted the credential.
  if (view === undefined || past === undefined) return;
  showKeys(page === 'keys' ? fragment() : undefined);
  void showQueues(page === 'queues');
  void showUsage(page === 'usage');
  const spanMs = Number(span.value);
  const stores = storeRows(view, past.columns.at(-1)?.traffic);
  if (storeId) showStore(view, stores, storeId, spanMs);
  if (storeId === '') allStores.show(stores);
  if (page !== 'overview') return;
  const shown = historyOf(past.columns, past.events, past.nowMs, spanMs);
  const chosen = Number(fragment().get('group')) || undefined;
  charts.show(shown);
  showOmissions(shown);
  showTime(shown, shardOrder(view));
  showScaling(view, stores);
  firstStores.show(stores);
  showGroups(view, { chosen, choose });
  showShards(view, chosen);
  showRanges(view);
  showUsers(view);
}

/** @param {number} gid */
function choose(gid) {
  const isChosen = fragment().get('group') === `${gid}`;
  history.replaceState(null, '', isChosen ? location.pathname : `#group=${gid}`);
  draw();
}

/**
 * @param {string} page
 * @param {string} id
 */
function focusOn(page, id) {
  if (currentPage() !== page) byId(`${page}-link`).click();
  draw();
  byId(id).focus();
}

/**
 * Selects the shortest range that shows the whole history.
 * @param {ClusterView} first
 */
function selectSpan({ atMs, loads }) {
  const ageMs = atMs - (loads[0]?.atMs ?? atMs);
  span.value = [...span.options].find(({ value }) => Number(value) > ageMs)?.value ?? span.value;
}

void connect((next, isFirst) => {
  if (view === undefined) selectSpan(next);
  view = next;
  past = extendHistory(isFirst ? undefined : past, next);
  showOnline(next);
  showState(next);
  draw();
}, showOffline);

draw();
addEventListener('hashchange', () => {
  draw();
  if (fragment().get('store')) scrollTo(0, 0);
});
addEventListener('resize', draw);
span.addEventListener('change', draw);

const shortcuts = /** @type {HTMLDialogElement} */ (byId('shortcuts'));
byId('help').addEventListener('click', () => shortcuts.showModal());

document.addEventListener('keydown', (event) => {
  const { key, ctrlKey, metaKey, altKey, target } = event;
  const isTyping = target instanceof HTMLInputElement || target instanceof HTMLSelectElement;
  if (ctrlKey || metaKey || altKey || isTyping || shortcuts.open) return;
  if (key === '?') shortcuts.showModal();
  else if (key === 's') focusOn('overview', 'shards');
  else if (key === '/') focusOn('keys', 'prefix');
  else if (/^[1-9]$/.test(key) && currentPage() === 'overview') choose(Number(key));
  else return;
  event.preventDefault();
});
