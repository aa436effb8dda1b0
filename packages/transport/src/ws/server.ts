import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, Socket as NetSocket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { Listener, Socket, SocketHandler, SocketPath } from '@flotilla/ports';
import { type ServerOptions, WebSocketServer } from 'ws';
import { formatAddress, parseAddress } from '../address.ts';
import type { ArrivingRequests } from '../admission/arriving-requests.ts';
import { ConnectionLimits } from '../admission/connection-limits.ts';
import { Credit } from '../admission/credit.ts';
import { LoopTurns } from '../admission/loop-turns.ts';
import { SharedRateLimit } from '../admission/shared-rate-limit.ts';
import { certificateNameText } from '../tls/certificate-name.ts';
import { needsHandshake, recordHandshake } from '../tls/peer-trust.ts';
import { provenName, verificationFailure } from '../tls/peer-verification.ts';
import type { TlsIdentity } from '../tls/tls-identity.ts';
import { limitTlsWrites } from '../tls/tls-writes.ts';
import { listenError } from './listen-error.ts';
import { http } from './node-http.ts';
import type { OpenConnections } from './open-connections.ts';
import type { WsNetworkOptions } from './options.ts';
import { acceptPlaintext } from './plaintext.ts';
import type { Refusal } from './refusal.ts';
import { WsSocket } from './socket.ts';
import { payloadBytesMax, SUBPROTOCOL, type WsTuning } from './tuning.ts';

/** Enough for a hello and a few small requests. */
const FREE_BYTES = 16 * 1024;
/** A peer's hello includes its address book: about 90 bytes for each of up to 1,024 stores. */
const PEER_FREE_BYTES = 128 * 1024;

export interface ListenRequest
  extends Pick<
    WsNetworkOptions,
    'onHttpRequest' | 'identity' | 'allowsPlaintext' | 'origins' | 'refuseClient' | 'onTurnedAway'
  > {
  readonly address: string;
  readonly tuning: WsTuning;
  readonly connections: OpenConnections;
  readonly arriving: ArrivingRequests;
  readonly accept: (socket: Socket, path: SocketPath) => SocketHandler | undefined;
  readonly done: (result: { readonly listener: Listener } | { readonly failure: Error }) => void;
}

/** Serves WebSocket and HTTP on one port. Calls `done` once, with the listener or the failure. */
export function listenWs(request: ListenRequest): void {
  let host: string;
  let port: number;
  try {
    ({ host, port } = parseAddress(request.address));
  } catch (failure) {
    setImmediate(() => request.done({ failure: failure as Error }));
    return;
  }
  const listener = new WsListener(request);
  const { server } = listener;
  const failed = (cause: NodeJS.ErrnoException): void => {
    request.done({ failure: listenError(request.address, cause) });
  };
  server.once('error', failed);
  // By default, the workers of node:cluster would share the port.
  server.listen({ host, port, exclusive: true }, () => {
    server.removeListener('error', failed);
    // Later errors are failures to accept one connection, for example EMFILE. The listener stays open.
    server.on('error', () => {});
    listener.address = formatAddress(host, (server.address() as AddressInfo).port);
    request.done({ listener });
  });
}

interface MoreServerOptions extends ServerOptions {
  readonly closeTimeout: number;
}

class WsListener implements Listener {
  address = '';
  readonly server: Server;
  readonly #request: ListenRequest;
  readonly #upgraders: Readonly<Record<SocketPath, WebSocketServer>>;
  readonly #connectionLimits: ConnectionLimits;
  readonly #sockets = new Set<WsSocket>();
  /** The latest response on each connection. */
  readonly #responses = new WeakMap<NetSocket, ServerResponse>();
  readonly #turns = new LoopTurns();
  readonly #unauthenticatedLimit: SharedRateLimit;
  readonly #identifiedLimit: SharedRateLimit;
  readonly #credit: Credit;
  #openClients = 0;
  #closed = false;

  constructor(request: ListenRequest) {
    this.#request = request;
    const { tuning, identity } = request;
    this.#upgraders = {
      '/peer': makeUpgrader('/peer', tuning),
      '/client': makeUpgrader('/client', tuning),
      '/console/live': makeUpgrader('/console/live', tuning),
    };
    this.#unauthenticatedLimit = new SharedRateLimit(tuning.strangersBytesPerSecond);
    this.#identifiedLimit = new SharedRateLimit(tuning.guestsBytesPerSecond);
    this.#credit = new Credit(tuning.guestBytes);
    this.#connectionLimits = new ConnectionLimits(tuning, (remote, why) =>
      request.onTurnedAway?.(remote, why),
    );
    this.server = makeServer(tuning, identity, (incoming, response) => this.#serve(incoming, response));
    if (identity !== undefined && request.allowsPlaintext === true)
      acceptPlaintext(this.server, tuning.headersTimeoutMs);
    this.server.maxConnections = tuning.connectionsMax;
    this.server.on('drop', (dropped) => {
      const why = `${tuning.connectionsMax} connections are open`;
      request.onTurnedAway?.(dropped?.remoteAddress ?? '?', why);
    });
    this.server.on('connection', (stream: NetSocket) => this.#connectionLimits.accept(stream));
    // By default Node sends 100 or 417 and keeps reading, which bypasses the checks in `#serve`.
    for (const event of ['checkContinue', 'checkExpectation'] as const) {
      this.server.on(event, (incoming, response) => this.#serve(incoming, response));
    }
    this.server.on('upgrade', (incoming, _stream, head) => this.#upgrade(incoming, head));
  }

  close(done: () => void): void {
    if (this.#closed) {
      setImmediate(done);
      return;
    }
    this.#closed = true;
    // ws destroys sockets that do not complete the close handshake in time. Plain HTTP connections close
    // immediately.
    this.server.close(() => done());
    for (const socket of this.#sockets) socket.closeGoingAway('the store is stopping');
    this.#connectionLimits.closePending();
    this.server.closeAllConnections();
  }

  #serve(incoming: IncomingMessage, response: ServerResponse): void {
    // Disconnect clients that pipeline requests: one read can hold about 2,000, and Node delivers them all in
    // one turn.
    const { socket } = incoming;
    if (socket.destroyed) return;
    if (this.#responses.get(socket)?.writableFinished === false || this.#needsHandshake(socket)) {
      socket.destroy();
      return;
    }
    this.#responses.set(socket, response);
    // No route takes a body. Closing the connection stops Node from reading it.
    if (hasBody(incoming)) response.setHeader('connection', 'close');
    const path = pathOf(incoming);
    if (Object.hasOwn(this.#upgraders, path)) {
      response.writeHead(426, { connection: 'close', 'content-type': 'text/plain' });
      response.end(`${path} requires a WebSocket upgrade without a body\n`);
    } else if (this.#request.onHttpRequest !== undefined) {
      this.#request.onHttpRequest(incoming, response);
    } else {
      response.writeHead(404, { 'content-type': 'text/plain' });
      response.end('not found\n');
    }
  }

  /** An HTTP client repeats its request if a connection that it has reused is closed. */
  #needsHandshake(stream: NetSocket): boolean {
    const identity = this.#request.identity?.();
    return identity !== undefined && needsHandshake(stream, identity);
  }

  #refusal(incoming: IncomingMessage, path: string): Refusal | undefined {
    const { headers } = incoming;
    if (!Object.hasOwn(this.#upgraders, path)) return { status: 404, text: 'use /peer or /client' };
    if (this.#closed) return { status: 503, text: 'the store is stopping' };
    const origin = headers.origin ?? headers['sec-websocket-origin'];
    const isAllowedOrigin =
      path === '/console/live'
        ? isSameOrigin(String(origin), headers.host)
        : path === '/client' && this.#request.origins?.includes(String(origin)) === true;
    if (origin !== undefined && !isAllowedOrigin) {
      return { status: 403, text: 'this origin is not allowed by the store' };
    }
    if (!offersSubprotocol(incoming)) return { status: 400, text: `the subprotocol must be ${SUBPROTOCOL}` };
    return path === '/peer'
      ? this.#refusePeer(incoming)
      : this.#request.refuseClient?.(incoming, this.#openClients);
  }

  /** Requires mutual TLS between stores. The peer handshake then checks the store ID. */
  #refusePeer({ socket }: IncomingMessage): Refusal | undefined {
    const identity = this.#request.identity?.();
    if (identity === undefined) return undefined;
    if (this.#request.allowsPlaintext === true && !(socket instanceof TLSSocket)) return undefined;
    const theirs = provenName(socket);
    if (theirs?.role === 'store' && theirs.cluster === identity.name?.cluster) return undefined;
    const found =
      theirs === undefined ? verificationFailure(socket) : `identifies ${certificateNameText(theirs)}`;
    this.#request.onTurnedAway?.(socket.remoteAddress ?? '?', `its certificate ${found}`);
    return { status: 403, text: '/peer requires a store certificate of this cluster' };
  }

  #upgrade(incoming: IncomingMessage, head: Buffer): void {
    const stream = incoming.socket;
    stream.on('error', () => {}); // Reported by its close.
    if (this.#needsHandshake(stream)) stream.destroy();
    // Node delivers the remaining buffered requests even after `#serve` has destroyed the socket.
    if (stream.destroyed) return;
    const path = pathOf(incoming);
    const refusal = this.#refusal(incoming, path);
    if (refusal !== undefined) {
      refuse(stream, refusal);
      return;
    }
    const upgrader = this.#upgraders[path as SocketPath];
    upgrader.handleUpgrade(incoming, stream, head, (ws) => {
      this.#connectionLimits.admitted(stream);
      const remote = formatAddress(stream.remoteAddress ?? '?', stream.remotePort ?? 0);
      const socket = new WsSocket(ws, remote, this.#request.tuning.bufferedBytesMax);
      this.#sockets.add(socket);
      ws.once('close', () => this.#sockets.delete(socket));
      socket.opened(stream);
      socket.limitFirstMessage(this.#request.tuning.greetingBytesMax);
      const isPeer = path === '/peer';
      if (isPeer) {
        this.#request.connections.addPeer(socket, stream);
      } else {
        this.#request.connections.addClient(socket, incoming);
        this.#openClients++;
        ws.once('close', () => this.#openClients--);
      }
      socket.throttleReads({
        turns: this.#turns,
        arriving: isPeer ? undefined : this.#request.arriving,
        turnBytesMax: isPeer ? Number.POSITIVE_INFINITY : this.#request.tuning.turnBytesMax,
        unauthenticatedLimit: this.#unauthenticatedLimit,
        identifiedLimit: this.#identifiedLimit,
        credit: this.#credit,
        customerBytes: this.#request.tuning.customerBytes,
        waitMsMax: this.#request.tuning.waitMsMax,
        freeBytes: isPeer ? PEER_FREE_BYTES : FREE_BYTES,
      });
      if (socket.provenStoreId !== undefined) socket.vouch('member');
      const handler = this.#request.accept(socket, path as SocketPath);
      if (handler === undefined) {
        socket.close('refused');
        return;
      }
      socket.attach(handler);
      socket.notifyOpen();
    });
  }
}

function makeServer(
  tuning: WsTuning,
  identity: ListenRequest['identity'],
  serve: (incoming: IncomingMessage, response: ServerResponse) => void,
): Server {
  const options = {
    headersTimeout: tuning.headersTimeoutMs,
    requestTimeout: tuning.requestTimeoutMs,
    connectionsCheckingInterval: tuning.checkIntervalMs,
    maxHeaderSize: tuning.headerBytesMax,
    noDelay: true,
    // Idle clients do not ping, so without TCP keepalive the connection of a dead machine would stay open
    // forever.
    keepAlive: true,
    keepAliveInitialDelay: tuning.keepAliveMs,
    // Some health probes offer an HTTP/2 upgrade. Serve them as plain HTTP. Do the same with a request that has a body:
    // Node would read the body without any limit, and pass a wrapper without the certificate instead of the socket.
    shouldUpgradeCallback: (request: IncomingMessage) =>
      request.headers.upgrade?.toLowerCase() === 'websocket' && !hasBody(request),
  };
  if (identity === undefined) return http.createServer(options, serve);
  let current = identity();
  const server = createTlsServer(
    {
      ...options,
      ...current.options,
      handshakeTimeout: tuning.headersTimeoutMs,
      // Always request a certificate, but require it per path: health probes and token clients have none.
      requestCert: true,
      rejectUnauthorized: false,
    },
    serve,
  );
  // A reload may happen during a handshake. Keyed by addresses, because TLS wraps the accepted socket in another object.
  const begun = new Map<string, { readonly identity: TlsIdentity }>();
  const keyOf = (stream: NetSocket): string =>
    `${stream.localAddress} ${stream.remoteAddress} ${stream.remotePort}`;
  // Must run before the server's own listener, which starts the TLS handshake.
  server.prependListener('connection', (stream: NetSocket) => {
    const latest = identity();
    if (latest !== current) server.setSecureContext(latest.options);
    current = latest;
    const [key, handshake] = [keyOf(stream), { identity: latest }];
    begun.set(key, handshake);
    stream.once('close', () => {
      if (begun.get(key) === handshake) begun.delete(key);
    });
  });
  server.prependListener('secureConnection', (stream) => {
    const handshake = begun.get(keyOf(stream));
    if (handshake !== undefined) recordHandshake(stream, handshake.identity);
  });
  return server.prependListener('secureConnection', limitTlsWrites);
}

function makeUpgrader(path: SocketPath, tuning: WsTuning): WebSocketServer {
  const options: MoreServerOptions = {
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    maxPayload: payloadBytesMax[path],
    maxFragments: tuning.fragmentsMax,
    maxBufferedChunks: tuning.bufferedChunksMax,
    closeTimeout: tuning.closeTimeoutMs,
    skipUTF8Validation: true,
    handleProtocols: () => SUBPROTOCOL,
  };
  return new WebSocketServer(options);
}

function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0;
}

function pathOf(incoming: IncomingMessage): string {
  const url = incoming.url ?? '';
  const query = url.indexOf('?');
  return query === -1 ? url : url.slice(0, query);
}

/** Returns whether the request is same-origin. */
function isSameOrigin(origin: string, host: string | undefined): boolean {
  return host !== undefined && (origin === `http://${host}` || origin === `https://${host}`);
}

function offersSubprotocol(incoming: IncomingMessage): boolean {
  const offered = incoming.headers['sec-websocket-protocol'];
  return offered?.split(',').some((name) => name.trim() === SUBPROTOCOL) === true;
}

function refuse(stream: NetSocket, { status, text }: Refusal): void {
  const body = `${text}\n`;
  stream.end(
    `HTTP/1.1 ${status} ${http.STATUS_CODES[status]}\r\nConnection: close\r\nContent-Type: text/plain\r\n` +
      `Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
    // Do not wait for the client to read the response or close the connection.
    () => stream.destroy(),
  );
}
