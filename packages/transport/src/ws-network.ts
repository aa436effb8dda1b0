import type { ClientRequest, IncomingMessage, ServerResponse } from 'node:http';
import { connect, isIP, type Socket as NetSocket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Listener, Network, Socket, SocketHandler, SocketPath } from '@flotilla/ports';
import { type ClientOptions, WebSocket } from 'ws';
import { type HostPort, parseAddress } from './address.ts';
import { Lookups } from './lookups.ts';
import { http } from './node-http.ts';
import { type Refusal, readRefusal } from './refusal.ts';
import { objectionTo } from './tls/proof.ts';
import type { TlsIdentity } from './tls/tls-identity.ts';
import { listenWs } from './ws-server.ts';
import { WsSocket } from './ws-socket.ts';
import { payloadBytesMax, SUBPROTOCOL, type WsTuning, wsTuning } from './ws-tuning.ts';

export interface WsNetworkOptions {
  /** Answers plain HTTP requests on the same port; without it they get 404. */
  readonly onHttpRequest?: (request: IncomingMessage, response: ServerResponse) => void;
  /**
   * Encrypts everything, and lets only stores of the own cluster reach `/peer`. Asked for every connection:
   * another answer counts from the next one on, and those that are open stay.
   */
  readonly identity?: (() => TlsIdentity) | undefined;
  /** Web pages that may open `/client`, as browsers name them: `https://shop.example`. Others are refused. */
  readonly origins?: readonly string[] | undefined;
  /** Why whoever asks for `/client` may not have it; undefined lets it pass. `openClients` counts all sockets except those of peers. */
  readonly refuseClient?:
    | ((request: IncomingMessage, openClients: number) => Refusal | undefined)
    | undefined;
  /** Told of everybody who was turned away before a handshake, with the reason. */
  readonly onTurnedAway?: ((remoteAddress: string, why: string) => void) | undefined;
  /** Shown to the stores that a client dials; asked for every dial. */
  readonly token?: (() => string) | undefined;
  readonly tuning?: Partial<WsTuning>;
}

/** What the types of ws do not list yet, though ws 8.23.0 documents and reads it. */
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
  readonly #lookups = new Lookups();

  constructor(options: WsNetworkOptions = {}) {
    this.#options = options;
    this.#tuning = wsTuning(options.tuning);
  }

  dial(address: string, path: SocketPath, handler: SocketHandler): Socket {
    const tuning = this.#tuning;
    let url: URL;
    let stream: NetSocket;
    let headers: Record<string, string>;
    try {
      const target = parseAddress(address);
      url = new URL(`ws://${address}${path}`);
      const token = this.#options.token?.();
      headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
      if (token !== undefined) http.validateHeaderValue('authorization', token);
      stream = this.#connect(target, path);
    } catch (error) {
      return failLater(address, (error as Error).message, handler);
    }
    const isSecure = this.#options.identity !== undefined;
    const options: MoreClientOptions = {
      headers,
      perMessageDeflate: false,
      maxPayload: payloadBytesMax[path],
      maxFragments: tuning.fragmentsMax,
      maxBufferedChunks: tuning.bufferedChunksMax,
      handshakeTimeout: tuning.handshakeTimeoutMs,
      closeTimeout: tuning.closeTimeoutMs,
      skipUTF8Validation: true,
      // Masks keep scripts in browsers from forging traffic for careless proxies. No browser is here, and a
      // mask of zeros saves a copy of every message on this side and a pass over it on the other.
      generateMask: (mask) => mask.fill(0),
      createConnection: (() => stream) as typeof connect,
      // Not a byte, and above all no token, for a store that has not proved to be one.
      finishRequest: (request: ClientRequest) => {
        if (isSecure) stream.once('secureConnect', () => request.end());
        else request.end();
      },
    };
    const ws = new WebSocket(url, SUBPROTOCOL, options);
    const socket = new WsSocket(ws, address, tuning.bufferedBytesMax);
    socket.attach(handler);
    ws.once('unexpected-response', (_request, response) => {
      readRefusal(response, (refusal, reason) => socket.refused(refusal, reason));
    });
    // The timeout of ws starts anew with every byte that arrives; this one does not.
    const timeout = setTimeout(() => socket.terminate(), tuning.handshakeTimeoutMs);
    ws.once('close', () => clearTimeout(timeout));
    ws.once('open', () => {
      clearTimeout(timeout);
      socket.opened(stream);
      socket.tellOpen();
    });
    return socket;
  }

  listen(
    address: string,
    accept: (socket: Socket, path: SocketPath) => SocketHandler | undefined,
    done: (result: { readonly listener: Listener } | { readonly failure: Error }) => void,
  ): void {
    listenWs({ ...this.#options, address, accept, done, tuning: this.#tuning });
  }

  #connect({ host, port }: HostPort, path: SocketPath): NetSocket {
    const identity = this.#options.identity?.();
    const target = { host, port, lookup: this.#lookups.of(() => !stream.destroyed) };
    const stream: NetSocket =
      identity === undefined
        ? connect(target)
        : connectTls({
            ...target,
            secureContext: identity.context,
            // The default yields to NODE_TLS_REJECT_UNAUTHORIZED, which an application may have set for others.
            rejectUnauthorized: true,
            // For proxies that choose by name and pass everything on; the store itself does not look at it.
            ...(isIP(host) === 0 ? { servername: host } : {}),
            checkServerIdentity: (_host, certificate) => objectionTo(certificate, identity.name, path),
          });
    return stream.setNoDelay(true);
  }
}

/** A socket that never was: an address that cannot be dialled fails like one that does not answer. */
function failLater(remoteAddress: string, reason: string, handler: SocketHandler): Socket {
  let told = false;
  const tell = (text: string): void => {
    if (told) return;
    told = true;
    setImmediate(() => handler.onClose(text));
  };
  tell(reason);
  return {
    remoteAddress,
    bufferedBytes: 0,
    send: () => {},
    close: tell,
    terminate: () => {},
    vouch: () => {},
  };
}
