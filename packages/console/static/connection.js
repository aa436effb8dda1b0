/** @import { ClusterView } from '@flotilla/wire' */
import { hexOf } from './bytes.js';
import { LatestRequest } from './request.js';
import { askForToken, showSignedIn, token } from './session.js';

const RETRY_MS = 1_000;
/** Views arrive once a second, or every three while another store hangs. */
const SILENT_MS = 5_000;
/** After this long without a view, the socket is replaced. */
const DEAD_MS = 15_000;

/**
 * Keeps a WebSocket open to the store that served this page, reconnecting until the store refuses the credential.
 * @param {(view: ClusterView, isFirst: boolean) => void} onView a socket's first view has the full history
 * @param {(cause: 'closed' | 'silent' | 'refused', reason?: string) => void} onLost called at least once when views stop arriving
 */
export async function connect(onView, onLost) {
  // A browser does not tell a page why a WebSocket was refused.
  /** @type {{ body?: { name?: string }, error?: string | undefined, status?: number } | undefined} */
  const answer = await new LatestRequest().get('/console/user');
  const { body, error, status = 0 } = answer ?? {};
  if ([401, 403, 429].includes(status)) return askForToken(status);
  if (body === undefined) {
    if (status === 0) onLost('closed');
    else onLost('refused', error);
    setTimeout(connect, RETRY_MS, onView, onLost);
    return;
  }
  showSignedIn(body.name);
  const address = new URL('/console/live', location.href);
  address.protocol = location.protocol === 'https:' ? 'wss:' : 'ws:';
  const offer = token() === null ? [] : [`flotilla.token.${hexOf(new TextEncoder().encode(token() ?? ''))}`];
  const socket = new WebSocket(address, ['flotilla.v1', ...offer]);
  socket.binaryType = 'arraybuffer';
  const text = new TextDecoder();
  let isFirst = true;
  /** @type {number[]} */
  let timers = [];

  function awaitView() {
    timers.forEach(clearTimeout);
    timers = [setTimeout(onLost, SILENT_MS, 'silent'), setTimeout(reconnect, DEAD_MS)];
  }

  /** Does not wait for the close event, which a hung store delays. */
  function reconnect(delayMs = RETRY_MS) {
    timers.forEach(clearTimeout);
    socket.onmessage = null;
    socket.onclose = null;
    socket.close();
    setTimeout(connect, delayMs, onView, onLost);
  }

  awaitView();
  socket.onmessage = ({ data }) => {
    awaitView();
    onView(JSON.parse(text.decode(data)), isFirst);
    isFirst = false;
  };
  socket.onclose = ({ reason }) => {
    // The next request says whether the access has ended, or the store cannot confirm it.
    if (reason === 'permission denied') return reconnect(0);
    onLost('closed');
    reconnect();
  };
}
