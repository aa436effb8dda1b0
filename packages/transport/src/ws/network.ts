import type { ClientRequest } from 'node:http';
import { connect, isIP, type Socket as NetSocket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Listener, Network, Socket, SocketHandler, SocketPath } from '@flotilla/ports';
import { type ClientOptions, WebSocket } from 'ws';
import { type HostPort, parseAddress } from '../address.ts';
import { ArrivingRequests } from '../admission/arriving-requests.ts';
import { realTimers } from '../platform/real-timers.ts';
import { recordHandshake } from '../tls/peer-trust.ts';
import { checkStoreIdentity } from '../tls/peer-verification.ts';
import type { TlsIdentity } from '../tls/tls-identity.ts';
import { upgradeDirectly } from './direct-upgrade.ts';
import { DnsLookups, rotated } from './dns-lookups.ts';
import { http } from './node-http.ts';
import { OpenConnections } from './open-connections.ts';
import type { WsNetworkOptions } from './options.ts';
import { preferTls } from './plaintext.ts';
import { readRefusal } from './refusal.ts';
import { listenWs } from './server.ts';
import { WsSocket } from './socket.ts';
import { payloadBytesMax, SUBPROTOCOL, type WsTuning, wsTuning } from './tuning.ts';

/** An option that ws supports but its type declarations omit. */
interface MoreClientOptions extends ClientOptions {
  readonly closeTimeout: number;
}

/**
 * The network of real processes: binary WebSocket messages under one subprotocol, without compression, on
 * ports that also serve HTTP.
 */
export class WsNetwork implements Network {
  readonly #options: WsNetworkOptions;
  readonly #tuning: WsTuning;
  readonly #lookups = new DnsLookups();
  readonly #connections: OpenConnections;
  readonly #arriving: ArrivingRequests;
  #clientDials = 0;

  constructor(options: WsNetworkOptions = {}) {
    this.#options = options;
    this.#tuning = wsTuning(options.tuning);
    this.#connections = new OpenConnections(options);
    this.#arriving = new ArrivingRequests(this.#tuning.arrivingBytesMax);
  }

  /** The memory of the clients' requests that have partly arrived. */
  get arrivingBytes(): number {
    return this.#arriving.bytes;
  }

  /** Judges the accepted clients and all peers again. Call it when the identity or the accepted tokens have changed. */
  recheck(): void {
    this.#connections.recheck();
  }

  dial(address: string, path: SocketPath, handler: SocketHandler): Socket {
    const tuning = this.#tuning;
    let target: HostPort;
    let url: URL;
    let stream: NetSocket;
    let identity: TlsIdentity | undefined;
    let headers: Record<string, string>;
    try {
      target = parseAddress(address);
      url = new URL(`ws://${address}${path}`);
      const token = this.#options.token?.();
      headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
      if (token !== undefined) http.validateHeaderValue('authorization', token);
      identity = this.#options.identity?.();
      stream = this.#connect(target, path, identity);
    } catch (error) {
      return failLater(address, (error as Error).message, handler);
    }
    const isSecure = this.#options.identity !== undefined;
    const mayFallBack = isSecure && path === '/peer' && this.#options.allowsPlaintext === true;
    const connectPlaintext = (): NetSocket => {
      stream = this.#connect(target, path, undefined);
      return stream;
    };
    const options: MoreClientOptions = {
      headers,
      perMessageDeflate: false,
      maxPayload: payloadBytesMax[path],
      maxFragments: tuning.fragmentsMax,
      maxBufferedChunks: tuning.bufferedChunksMax,
      closeTimeout: tuning.closeTimeoutMs,
      skipUTF8Validation: true,
      // Masking keeps browser scripts from poisoning proxies, which does not apply here. A zero mask saves
      // the sender a copy of every message and the receiver a pass over it.
      generateMask: (mask) => mask.fill(0),
      createConnection: ((_options: unknown, done: (error: Error | null) => void) =>
        mayFallBack ? preferTls(stream, connectPlaintext, done) : stream) as unknown as typeof connect,
      // Send nothing, especially not the token, until the server's certificate is verified.
      finishRequest: (request: ClientRequest) => {
        if (isSecure && !mayFallBack) stream.once('secureConnect', () => request.end());
        else request.end();
      },
    };
    const ws =
      'bun' in process.versions
        ? upgradeDirectly(stream, url, options, (certificate) =>
            checkStoreIdentity(certificate, identity?.name, path),
          )
        : new WebSocket(url, SUBPROTOCOL, options);
    const socket = new WsSocket(ws, address, tuning.bufferedBytesMax, true);
    socket.attach(handler);
    stream.once('connect', () => {
      socket.wasAccepted = true;
    });
    if (isIP(target.host) === 0) {
      socket.dialProblem = `the DNS lookup of ${target.host} got no answer`;
      stream.once('lookup', () => {
        socket.dialProblem = undefined;
      });
    }
    // ws does not close a connection that `preferTls` has not passed on yet.
    if (mayFallBack) ws.once('close', () => stream.destroy());
    ws.once('unexpected-response', (_request, response) => {
      readRefusal(response, (refusal, reason) => socket.refused(refusal, reason));
    });
    // The timeout option of ws would restart with every received byte.
    const timeout = realTimers.setTimeout(() => {
      socket.fail(socket.dialProblem ?? `the handshake timed out after ${tuning.handshakeTimeoutMs} ms`);
    }, tuning.handshakeTimeoutMs);
    ws.once('close', () => realTimers.clearTimeout(timeout));
    ws.once('open', () => {
      realTimers.clearTimeout(timeout);
      socket.opened(stream);
      if (path === '/peer' && identity !== undefined) {
        recordHandshake(stream, identity);
        this.#connections.addPeer(socket, stream);
      }
      socket.notifyOpen();
    });
    return socket;
  }

  listen(
    address: string,
    accept: (socket: Socket, path: SocketPath) => SocketHandler | undefined,
    done: (result: { readonly listener: Listener } | { readonly failure: Error }) => void,
  ): void {
    listenWs({
      ...this.#options,
      address,
      accept,
      done,
      tuning: this.#tuning,
      arriving: this.#arriving,
      connections: this.#connections,
    });
  }

  #connect({ host, port }: HostPort, path: SocketPath, identity: TlsIdentity | undefined): NetSocket {
    const lookup = this.#lookups.of(() => !stream.destroyed);
    const target = { host, port, lookup: path === '/client' ? rotated(lookup, this.#clientDials++) : lookup };
    const stream: NetSocket =
      identity === undefined
        ? connect(target)
        : connectTls({
            ...target,
            secureContext: identity.context,
            // The default honours NODE_TLS_REJECT_UNAUTHORIZED, which the application may have set for other
            // connections.
            rejectUnauthorized: true,
            // SNI is for TLS passthrough proxies; the store ignores it.
            ...(isIP(host) === 0 ? { servername: host } : {}),
            checkServerIdentity: (_host, certificate) => checkStoreIdentity(certificate, identity.name, path),
          });
    return stream.setNoDelay(true);
  }
}

/**
 * Returns a socket that closes in the next turn, so that an invalid address fails like an unreachable one.
 */
function failLater(remoteAddress: string, reason: string, handler: SocketHandler): Socket {
  let reported = false;
  const reportClose = (text: string): void => {
    if (reported) return;
    reported = true;
    realTimers.setImmediate(() => handler.onClose(text));
  };
  reportClose(reason);
  return {
    remoteAddress,
    bufferedBytes: 0,
    send: () => {},
    close: reportClose,
    terminate: () => {},
    vouch: () => {},
  };
}
