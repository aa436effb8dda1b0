import { createHash, randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { type PeerCertificate, TLSSocket } from 'node:tls';
import { type ClientOptions, WebSocket } from 'ws';
import { realTimers } from '../platform/real-timers.ts';
import { SUBPROTOCOL } from './tuning.ts';

/** From RFC 6455. */
const ACCEPT_SUFFIX = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';
const RESPONSE_BYTES_MAX = 16 * 1024;
const HEAD_END = '\r\n\r\n';

/** How the server of `ws` attaches a connection. The type declarations omit it. */
interface Detached extends WebSocket {
  setSocket(stream: Socket, head: Buffer, options: ClientOptions): void;
}

function detachedClient(stream: Socket, options: ClientOptions): Detached {
  if (!('setSocket' in WebSocket.prototype))
    throw new Error('Bun has replaced the module ws: import the client from an installed package');
  const ws = new WebSocket(null as never, undefined, { ...options, autoPong: true });
  // Until the connection is open, `close` and `terminate` destroy `_req`.
  return Object.assign(ws as Detached, { _isServer: false, _bufferedAmount: 0, _req: stream });
}

function requestText(url: URL, key: string, { headers }: ClientOptions): string {
  const fields = Object.entries({
    ...headers,
    host: url.host,
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-protocol': SUBPROTOCOL,
    'sec-websocket-key': key,
  });
  return [`GET ${url.pathname} HTTP/1.1`, ...fields.map((field) => field.join(': '))].join('\r\n') + HEAD_END;
}

/**
 * Like `new WebSocket`, but writes the upgrade request directly to `stream`. The HTTP client of Bun ignores
 * `createConnection`: it would open a second connection without TLS, and send the token there.
 * Bun also skips `checkServerIdentity` for an IP address, so `checkIdentity` runs before anything is sent.
 */
export function upgradeDirectly(
  stream: Socket,
  url: URL,
  options: ClientOptions,
  checkIdentity: (certificate: PeerCertificate) => Error | undefined,
): WebSocket {
  const ws = detachedClient(stream, options);
  const key = randomBytes(16).toString('base64');
  let received = Buffer.alloc(0);
  let isRefused = false;
  const fail = (error: Error): void => {
    ws.emit('error', error);
    stream.destroy();
  };
  const onClose = (): void => {
    if (!isRefused) ws.emit('error', new Error('socket hang up'));
    // A refusal is read first.
    realTimers.setImmediate(() => ws.emit('close', 1006, Buffer.alloc(0)));
  };
  const onData = (chunk: Buffer): void => {
    received = Buffer.concat([received, chunk]);
    const end = received.indexOf(HEAD_END);
    const isFull = received.length > RESPONSE_BYTES_MAX;
    if (end < 0) {
      if (isFull) fail(new Error('the response to the upgrade is too long'));
      return;
    }
    const head = received.toString('latin1', 0, end);
    const body = received.subarray(end + HEAD_END.length);
    const field = (name: string): string | undefined =>
      new RegExp(`^${name}:(.*)$`, 'im').exec(head)?.[1]?.trim();
    const statusCode = Number(/^HTTP\/1\.[01] (\d{3})/.exec(head)?.[1] ?? 0);
    if (statusCode !== 101 && !isFull && body.length < Number(field('content-length'))) return;
    stream.off('data', onData);
    const accept = createHash('sha1')
      .update(key + ACCEPT_SUFFIX)
      .digest('base64');
    if (statusCode !== 101) {
      isRefused = true;
      ws.emit('unexpected-response', undefined, Object.assign(Readable.from([body]), { statusCode }));
    } else if (field('sec-websocket-accept') !== accept || field('sec-websocket-protocol') !== SUBPROTOCOL) {
      fail(new Error('the response to the upgrade is invalid'));
    } else {
      stream.off('error', fail).off('close', onClose);
      ws.setSocket(stream, body, options);
    }
  };
  stream.on('error', fail).on('close', onClose).on('data', onData);
  const send = (): void => void stream.write(requestText(url, key, options));
  if (stream instanceof TLSSocket) {
    stream.once('secureConnect', () => {
      const problem = stream.authorized
        ? checkIdentity(stream.getPeerCertificate() ?? {})
        : new Error(`its certificate failed verification (${stream.authorizationError})`);
      if (problem === undefined) send();
      else fail(problem);
    });
  } else stream.once('connect', send);
  return ws;
}
