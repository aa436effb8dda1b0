/** @import { ClusterView } from '@flotilla/wire' */

const RETRY_MS = 1_000;
/** Views arrive about once a second. After this long without one, the socket is considered dead. */
const SILENT_MS = 10_000;

/**
 * Keeps a WebSocket open to the store that served this page, reconnecting as needed.
 * @param {(view: ClusterView, isFirst: boolean) => void} onView a socket's first view has the full history
 * @param {(isLive: boolean) => void} onStatus
 */
export function connect(onView, onStatus) {
  const address = new URL('/console/live', location.href);
  address.protocol = location.protocol === 'https:' ? 'wss:' : 'ws:';
  const socket = new WebSocket(address, 'flotilla.v1');
  socket.binaryType = 'arraybuffer';
  const text = new TextDecoder();
  let isFirst = true;
  let silence = setTimeout(() => socket.close(), SILENT_MS);
  socket.onmessage = ({ data }) => {
    clearTimeout(silence);
    silence = setTimeout(() => socket.close(), SILENT_MS);
    onStatus(true);
    onView(JSON.parse(text.decode(data)), isFirst);
    isFirst = false;
  };
  socket.onclose = () => {
    clearTimeout(silence);
    onStatus(false);
    setTimeout(connect, RETRY_MS, onView, onStatus);
  };
}
