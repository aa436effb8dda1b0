/** @import { ClusterView, StoreStatus } from '@flotilla/wire' */
import { byId, make, renderIfChanged, setText } from './dom.js';
import { durationText } from './text.js';

/** The warning that replaces the health summary when the store that serves this page stops sending views. */

/** @type {{ view: ClusterView, receivedMs: number } | undefined} */
let last;
/** @type {number | undefined} */
let ageTimer;

/** @param {ClusterView} view */
export function showOnline(view) {
  last = { view, receivedMs: Date.now() };
  clearInterval(ageTimer);
  ageTimer = undefined;
  showLive(true);
}

/**
 * @param {'closed' | 'silent' | 'refused'} cause
 * @param {string} [reason] of a refusal
 */
export function showOffline(cause, reason) {
  showLive(false);
  byId('state').dataset.health = 'unknown';
  document.title = 'disconnected: Flotilla';
  const store = `store ${last?.view.storeId ?? location.host}`;
  const what = {
    closed: `No connection to ${store}`,
    silent: `No response from ${store}`,
    refused: `No data from ${store} (${reason})`,
  }[cause];
  setText(byId('offline-title'), `${what}: the state of the cluster is unknown.`);
  showAge();
  ageTimer ??= setInterval(showAge, 1_000);
  const others = (last?.view.status.stores ?? [])
    .filter(({ storeId }) => storeId !== last?.view.storeId)
    .sort((one, other) => Number(other.up) - Number(one.up));
  byId('offline-others').hidden = others.length === 0;
  renderIfChanged(byId('offline-links'), others, () => others.map(consoleLink));
}

/** @param {boolean} isLive */
function showLive(isLive) {
  byId('offline').hidden = isLive;
  byId('state').hidden = !isLive;
  byId('live').dataset.live = isLive ? 'yes' : 'no';
  setText(byId('live'), isLive ? 'live' : 'disconnected');
}

function showAge() {
  const age =
    last === undefined
      ? 'No data has been received.'
      : `The data below is ${durationText(Math.max(0, Date.now() - last.receivedMs))} old.`;
  setText(byId('offline-age'), `${age} This page reconnects automatically.`);
}

/** @param {StoreStatus} store */
function consoleLink({ storeId, address, up }) {
  const link = make('a', {}, `${storeId} (${address}${up ? '' : ', was down'})`);
  link.href = `${location.protocol}//${address}/console`;
  return link;
}
