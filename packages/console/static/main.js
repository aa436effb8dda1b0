/** @import { ClusterView } from '@flotilla/wire' */
/** @import { History } from './history.js' */
import { showCharts } from './charts.js';
import { connect } from './connection.js';
import { byId } from './dom.js';
import { showFleet } from './fleet.js';
import { extendHistory } from './history.js';
import { showOffline, showOnline } from './offline.js';
import { showShards } from './shards.js';
import { showState } from './state.js';
import { showTime } from './time.js';

/** The page is rendered from the latest view, the recent history and the selected group. */

/** @type {ClusterView | undefined} */
let view;
/** @type {History | undefined} */
let past;
/** Stored in the URL fragment, so that links preserve the selection. */
let chosen = Number(/^#group=(\d+)$/.exec(location.hash)?.[1]) || undefined;

function draw() {
  if (view === undefined) return;
  showFleet(view, past?.columns.at(-1)?.traffic, { chosen, choose });
  showShards(view, chosen);
}

/** @param {number} gid */
function choose(gid) {
  chosen = chosen === gid ? undefined : gid;
  history.replaceState(null, '', chosen === undefined ? location.pathname : `#group=${chosen}`);
  draw();
}

connect((next, isFirst) => {
  view = next;
  past = extendHistory(isFirst ? undefined : past, next);
  showOnline(next);
  showState(next);
  showCharts(past, next);
  showTime(past, next.owners.length);
  draw();
}, showOffline);

const keys = /** @type {HTMLDialogElement} */ (byId('keys'));
byId('help').addEventListener('click', () => keys.showModal());

document.addEventListener('keydown', ({ key, ctrlKey, metaKey, altKey }) => {
  if (ctrlKey || metaKey || altKey || keys.open) return;
  if (key === '?') keys.showModal();
  else if (key === 's') byId('shards').focus();
  else if (/^[1-9]$/.test(key)) choose(Number(key));
});
