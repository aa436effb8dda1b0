import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, Socket as NetSocket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Listener, Socket, SocketHandler, SocketPath } from '@flotilla/ports';
import { type ServerOptions, WebSocketServer } from 'ws';
import { formatAddress, parseAddress, senderOf } from './address.ts';
import { Allowance } from './allowance.ts';
import { Credit } from './credit.ts';
import { listenError } from './listen-error.ts';
import { LoopTurns } from './loop-turns.ts';
import { http } from './node-http.ts';
import type { Refusal } from './refusal.ts';
import { certificateNameText } from './tls/certificate-name.ts';
import { noProofBecause, provenName } from './tls/proof.ts';
import { Visitors } from './visitors.ts';
import type { WsNetworkOptions } from './ws-network.ts';
import { WsSocket } from './ws-socket.ts';
import { payloadBytesMax, SUBPROTOCOL, type WsTuning } from './ws-tuning.ts';

/** Room for a hello and some small requests. */
const FREE_BYTES = 16 * 1024;
/** The hello of a store brings its address book: some 90 bytes for each of up to 1,024 stores. */
const PEER_FREE_BYTES = 128 * 1024;
/** What no name server has a say in. */
const UNOWNED_HOST = /^(([\w-]+\.)*localhost|[\d.]+|\[[\da-f:.]+\])(:\d+)?$/i;

export interface ListenRequest
  extends Pick<WsNetworkOptions, 'onHttpRequest' | 'identity' | 'origins' | 'refuseClient' | 'onTurnedAway'> {
  readonly address: string;
  readonly tuning: WsTuning;
  readonly accept: (socket: Socket, path: SocketPath) => SocketHandler | undefined;
  readonly done: (result: { readonly listener: Listener } | { readonly failure: Error }) => void;
}

/** One port for sockets and HTTP. Calls `done` once: with the listener, or with why there is none. */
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
  server.listen({ host, port }, () => {
    server.removeListener('error', failed);
    // Errors from here on concern one connection that could not be accepted, for example for want of file
    // descriptors; the port stays open and the others go on.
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
  readonly #visitors: Visitors;
  readonly #sockets = new Set<WsSocket>();
  /** The latest of each connection. */
  readonly #responses = new WeakMap<NetSocket, ServerResponse>();
  readonly #turns = new LoopTurns();
  readonly #strangers: Allowance;
  readonly #guests: Allowance;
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
    this.#strangers = new Allowance(tuning.strangersBytesPerSecond);
    this.#guests = new Allowance(tuning.guestsBytesPerSecond);
    this.#credit = new Credit(tuning.guestBytes);
    this.#visitors = new Visitors(tuning, (remote, why) => request.onTurnedAway?.(remote, why));
    this.server = makeServer(tuning, identity, (incoming, response) => this.#serve(incoming, response));
    this.server.maxConnections = tuning.connectionsMax;
    this.server.on('drop', (dropped) => {
      const why = `${tuning.connectionsMax} connections are open`;
      request.onTurnedAway?.(dropped?.remoteAddress ?? '?', why);
    });
    this.server.on('connection', (stream: NetSocket) => this.#visitors.enter(stream));
    // Left to itself, Node asks for the body, or answers 417 and reads on, past all that `#serve` guards against.
    for (const event of ['checkContinue', 'checkExpectation'] as const) {
      this.server.on(event, (incoming, response) => this.#serve(incoming, response));
    }
    this.server.on('upgrade', (incoming, stream, head) => this.#upgrade(incoming, stream, head));
  }

  close(done: () => void): void {
    if (this.#closed) {
      setImmediate(done);
      return;
    }
    this.#closed = true;
    // Those that do not answer the close in time are destroyed by ws; plain HTTP is not waited for.
    this.server.close(() => done());
    for (const socket of this.#sockets) socket.closeGoingAway('the store is stopping');
    this.#visitors.closeStrangers();
    this.server.closeAllConnections();
  }

  #serve(incoming: IncomingMessage, response: ServerResponse): void {
    // One packet holds some two thousand requests, and Node hands them over in one turn. Nobody needs to ask again
    // before the answer, and who does gets none.
    const { socket } = incoming;
    if (socket.destroyed) return;
    if (this.#responses.get(socket)?.writableFinished === false) {
      socket.destroy();
      return;
    }
    this.#responses.set(socket, response);
    // No request here needs a body, and with the connection ends the reading of it.
    if (hasBody(incoming)) response.setHeader('connection', 'close');
    const path = pathOf(incoming);
    if (Object.hasOwn(this.#upgraders, path)) {
      response.writeHead(426, { connection: 'close', 'content-type': 'text/plain' });
      response.end(`${path} speaks WebSocket only\n`);
    } else if (this.#request.onHttpRequest !== undefined) {
      this.#request.onHttpRequest(incoming, response);
    } else {
      response.writeHead(404, { 'content-type': 'text/plain' });
      response.end('nothing here\n');
    }
  }

  #refusal(incoming: IncomingMessage, path: string): Refusal | undefined {
    const { headers } = incoming;
    if (!Object.hasOwn(this.#upgraders, path)) return { status: 404, text: 'use /peer or /client' };
    if (this.#closed) return { status: 503, text: 'the store is stopping' };
    const origin = headers.origin ?? headers['sec-websocket-origin'];
    const isListed = this.#request.origins?.includes(String(origin)) === true;
    const isWelcome =
      path === '/console/live'
        ? isOwnPage(String(origin), headers.host) && (isListed || !this.#mayBeRebound(incoming))
        : path === '/client' && isListed;
    if (origin !== undefined && !isWelcome) {
      return { status: 403, text: 'web pages may not come here unless the store lists them' };
    }
    if (!offersSubprotocol(incoming)) return { status: 400, text: `the subprotocol must be ${SUBPROTOCOL}` };
    return path === '/peer'
      ? this.#refusePeer(incoming)
      : this.#request.refuseClient?.(incoming, this.#openClients);
  }

  /** Any site can point a name of its own at its visitor's loopback address (DNS rebinding). With TLS the browser notices. */
  #mayBeRebound({ socket, headers }: IncomingMessage): boolean {
    const isLoopback = senderOf(socket.localAddress ?? '') === undefined;
    return isLoopback && this.#request.identity === undefined && !UNOWNED_HOST.test(headers.host ?? '');
  }

  /** Between stores TLS is mutual. Who the other one is in the cluster is settled by the handshake above this. */
  #refusePeer({ socket }: IncomingMessage): Refusal | undefined {
    const identity = this.#request.identity?.();
    if (identity === undefined) return undefined;
    const theirs = provenName(socket);
    if (theirs?.role === 'store' && theirs.cluster === identity.name?.cluster) return undefined;
    const found = theirs === undefined ? noProofBecause(socket) : `speaks for ${certificateNameText(theirs)}`;
    this.#request.onTurnedAway?.(socket.remoteAddress ?? '?', `its certificate ${found}`);
    return { status: 403, text: 'only stores of this cluster may come here, with a certificate' };
  }

  #upgrade(incoming: IncomingMessage, duplex: Duplex, head: Buffer): void {
    const stream = duplex as NetSocket;
    stream.on('error', () => {}); // Reported by its close.
    // Node hands over the rest of a packet even after `#serve` has cut its sender off.
    if (stream.destroyed) return;
    const path = pathOf(incoming);
    const refusal = this.#refusal(incoming, path);
    if (refusal !== undefined) {
      refuse(stream, refusal);
      return;
    }
    const upgrader = this.#upgraders[path as SocketPath];
    upgrader.handleUpgrade(incoming, stream, head, (ws) => {
      this.#visitors.admitted(stream);
      const remote = formatAddress(stream.remoteAddress ?? '?', stream.remotePort ?? 0);
      const socket = new WsSocket(ws, remote, this.#request.tuning.bufferedBytesMax);
      this.#sockets.add(socket);
      ws.once('close', () => this.#sockets.delete(socket));
      socket.opened(stream);
      socket.limitGreeting(this.#request.tuning.greetingBytesMax);
      const isPeer = path === '/peer';
      if (!isPeer) {
        this.#openClients++;
        ws.once('close', () => this.#openClients--);
      }
      socket.limitIntake({
        turns: this.#turns,
        turnBytesMax: isPeer ? Number.POSITIVE_INFINITY : this.#request.tuning.turnBytesMax,
        strangers: this.#strangers,
        guests: this.#guests,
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
      socket.tellOpen();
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
    // Clients ping only while they wait for something, and one whose machine is gone would keep its place for ever.
    keepAlive: true,
    keepAliveInitialDelay: tuning.keepAliveMs,
    // Some probes offer to go on with HTTP/2. They are answered as they asked.
    shouldUpgradeCallback: (request: IncomingMessage) =>
      request.headers.upgrade?.toLowerCase() === 'websocket',
  };
  if (identity === undefined) return http.createServer(options, serve);
  let current = identity();
  const server = createTlsServer(
    {
      ...options,
      ...current.options,
      handshakeTimeout: tuning.headersTimeoutMs,
      // Asked of everybody, demanded where the path needs it: probes and clients with a token have none.
      requestCert: true,
      rejectUnauthorized: false,
    },
    serve,
  );
  // Before the listener of the server itself, which begins the handshake.
  server.prependListener('connection', () => {
    const latest = identity();
    if (latest === current) return;
    current = latest;
    server.setSecureContext(latest.options);
  });
  return server;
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

/** Served by this very address, as the browser saw it. */
function isOwnPage(origin: string, host: string | undefined): boolean {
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
    // A stranger that does not read its refusal must not keep the connection.
    () => stream.destroy(),
  );
}
