import { once } from 'node:events';
import type { AddressInfo, Server, ServerOpts, Socket } from 'node:net';
import type { SecureContextOptions, TlsOptions, Server as TlsServer } from 'node:tls';

/** The listener's certificate and key, in PEM. */
interface ListenerTls {
  readonly cert: string;
  readonly key: string;
  readonly postQuantum?: 'prefer' | 'require' | undefined;
}

export interface ListenerOptions {
  readonly host: string;
  readonly port: number;
  /** A function is called for each new connection, which allows certificate rotation. */
  readonly tls?: ListenerTls | (() => ListenerTls) | undefined;
  readonly warn: (message: string) => void;
}

/** Creates the server of one protocol. */
interface ServerFactory {
  plain(settings: ServerOpts): Server;
  secure(settings: TlsOptions): TlsServer;
}

const HANDSHAKE_MS = 10_000;

function contextOptions({ cert, key, postQuantum }: ListenerTls): SecureContextOptions {
  const curve = postQuantum === 'require' ? { ecdhCurve: 'X25519MLKEM768' } : {};
  return { ...curve, cert, key, minVersion: 'TLSv1.3' };
}

function createServer({ tls }: ListenerOptions, factory: ServerFactory): Server {
  const tcp = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 60_000 };
  if (tls === undefined) return factory.plain(tcp);
  const latest = typeof tls === 'function' ? tls : () => tls;
  let current = latest();
  const server = factory.secure({ ...tcp, ...contextOptions(current), handshakeTimeout: HANDSHAKE_MS });
  // Must run before the server's own listener, which starts the handshake.
  server.prependListener('connection', () => {
    const next = latest();
    if (next.cert !== current.cert || next.key !== current.key) server.setSecureContext(contextOptions(next));
    current = next;
  });
  return server.on('tlsClientError', (_, socket) => socket.destroy());
}

/** A TCP or TLS port of the gateway. */
export class Listener {
  readonly #options: ListenerOptions;
  readonly #server: Server;
  /** Includes those that are in a handshake or closing. */
  readonly #sockets = new Set<Socket>();

  constructor(options: ListenerOptions, maxSockets: number, factory: ServerFactory) {
    this.#options = options;
    this.#server = createServer(options, factory);
    this.#server.maxConnections = maxSockets;
    this.#server.on('connection', (socket) => {
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
    });
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get isOpen(): boolean {
    return this.#server.listening;
  }

  async listen(): Promise<void> {
    const { host, port, warn } = this.#options;
    await once(this.#server.listen(port, host), 'listening');
    this.#server.on('error', ({ message }) => warn(`cannot accept a connection: ${message}`));
  }

  /** Accepts no further connection, and destroys those that are still open after `graceMs`. */
  async close(graceMs: number): Promise<void> {
    const timer = setTimeout(() => {
      for (const socket of this.#sockets) socket.destroy();
    }, graceMs);
    await new Promise((resolve) => this.#server.close(resolve));
    clearTimeout(timer);
  }
}
