/** @import { ClusterView } from '@flotilla/wire' */
import { connect } from './connection.js';
import { byId } from './dom.js';
import { showFleet } from './fleet.js';
import { showShards } from './shards.js';
import { showState } from './state.js';
import { showTime } from './time.js';

/** The page is rendered from the latest view and the selected group. */

/** @type {ClusterView | undefined} */
let view;
/** Stored in the URL fragment, so that links preserve the selection. */
let chosen = Number(/^#group=(\d+)$/.exec(location.hash)?.[1]) || undefined;

function draw() {
  if (view === undefined) return;
  showFleet(view, { chosen, choose });
  showShards(view, chosen);
}

/** @param {number} gid */
function choose(gid) {
  chosen = chosen === gid ? undefined : gid;
  history.replaceState(null, '', chosen === undefined ? location.pathname : `#group=${chosen}`);
  draw();
}

connect(
  (next, isFirst) => {
    view = next;
    showState(next);
    showTime(next, isFirst);
    draw();
  },
  (isLive) => {
    const live = byId('live');
    live.dataset.live = isLive ? 'yes' : 'no';
    const text = isLive ? 'live' : 'disconnected from this store; reconnecting';
    if (live.textContent !== text) live.textContent = text;
  },
);

const keys = /** @type {HTMLDialogElement} */ (byId('keys'));
byId('help').addEventListener('click', () => keys.showModal());

document.addEventListener('keydown', ({ key, ctrlKey, metaKey, altKey }) => {
  if (ctrlKey || metaKey || altKey || keys.open) return;
  if (key === '?') keys.showModal();
  else if (key === 's') byId('shards').focus();
  else if (/^[1-9]$/.test(key)) choose(Number(key));
});
