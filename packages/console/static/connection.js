/** @import { ClusterView } from '@flotilla/wire' */

const RETRY_MS = 1_000;
/** Views arrive once a second, or every three while another store hangs. */
const SILENT_MS = 5_000;
/** After this long without a view, the socket is replaced. */
const DEAD_MS = 15_000;

/**
 * Keeps a WebSocket open to the store that served this page, reconnecting as needed.
 * @param {(view: ClusterView, isFirst: boolean) => void} onView a socket's first view has the full history
 * @param {(cause: 'closed' | 'silent') => void} onLost called at least once when views stop arriving
 */
export function connect(onView, onLost) {
  const address = new URL('/console/live', location.href);
  address.protocol = location.protocol === 'https:' ? 'wss:' : 'ws:';
  const socket = new WebSocket(address, 'flotilla.v1');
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
  function reconnect() {
    timers.forEach(clearTimeout);
    socket.onmessage = null;
    socket.onclose = null;
    socket.close();
    setTimeout(connect, RETRY_MS, onView, onLost);
  }

  awaitView();
  socket.onmessage = ({ data }) => {
    awaitView();
    onView(JSON.parse(text.decode(data)), isFirst);
    isFirst = false;
  };
  socket.onclose = () => {
    onLost('closed');
    reconnect();
  };
}
