import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type SecureContextOptions } from 'node:tls';
import { InvalidArgumentError } from '@flotilla/client';
import { commandsNamed } from '../commands/table.ts';
import { ValueBudget } from '../execution/value-budget.ts';
import { limits } from '../limits.ts';
import { WorkerPool } from '../scripts/worker-pool.ts';
import { BufferBudget } from './buffer-budget.ts';
import { ClientPool, type Connect } from './client-pool.ts';
import { Connection } from './connection.ts';
import { Cursors } from './cursors.ts';
import type { AuditRecord, Shared } from './session.ts';

/** The listener's certificate and key, in PEM. */
interface ListenerTls {
  readonly cert: string;
  readonly key: string;
  readonly postQuantum?: 'prefer' | 'require' | undefined;
}

export interface GatewayOptions {
  readonly host: string;
  readonly port: number;
  /** Opens a client with the token of an AUTH command, or for the connections that send none. */
  readonly connect: Connect;
  /** The timeout of those clients. */
  readonly timeoutMs: number;
  /** A function is called for each new connection, which allows certificate rotation. */
  readonly tls?: ListenerTls | (() => ListenerTls) | undefined;
  /** For INFO: the earliest expiry of any certificate in use, in Unix milliseconds; infinite without one. */
  readonly certificateExpiresAtMs?: () => number;
  /** The time after which one run of a script is stopped: at most half of `timeoutMs`. Default: 2 s, or that half. */
  readonly scriptTimeoutMs?: number | undefined;
  /** Stores all keys under this prefix. By default, database 0 has all keys of the cluster. */
  readonly prefix?: string | undefined;
  /** Commands to refuse, such as `flushall` or `script|flush`. */
  readonly disabledCommands?: readonly string[] | undefined;
  /** Called after each FLUSHDB and FLUSHALL. */
  readonly audit?: (record: AuditRecord) => void;
  readonly maxConnections?: number;
  readonly maxBufferBytes?: number;
  readonly maxRunningBytes?: number;
  readonly warn: (message: string) => void;
}

const HANDSHAKE_MS = 10_000;
/** Sockets beyond the connection limit that are accepted only to report it. */
const SPARE_SOCKETS = 64;

/**
 * Rejects an invalid key prefix. An unset shell variable yields an empty prefix. A hash tag would put all keys into
 * one shard.
 */
function checkPrefix(prefix: string): void {
  if (prefix === '' || Buffer.byteLength(prefix) > limits.prefixBytes || prefix.includes('{'))
    throw new InvalidArgumentError(
      `the prefix must have 1 to ${limits.prefixBytes} bytes and no "{": use, for example, redis/`,
    );
}

function contextOptions({ cert, key, postQuantum }: ListenerTls): SecureContextOptions {
  const curve = postQuantum === 'require' ? { ecdhCurve: 'X25519MLKEM768' } : {};
  return { ...curve, cert, key, minVersion: 'TLSv1.3' };
}

function createListener({ tls }: GatewayOptions, accept: (socket: Socket) => void): Server {
  const tcp = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 60_000 };
  if (tls === undefined) return createServer(tcp, accept);
  const latest = typeof tls === 'function' ? tls : () => tls;
  let current = latest();
  const server = createTlsServer(
    { ...tcp, ...contextOptions(current), handshakeTimeout: HANDSHAKE_MS },
    accept,
  );
  // Must run before the server's own listener, which starts the handshake.
  server.prependListener('connection', () => {
    const next = latest();
    if (next.cert !== current.cert || next.key !== current.key) server.setSecureContext(contextOptions(next));
    current = next;
  });
  return server.on('tlsClientError', (_, socket) => socket.destroy());
}

/** A server that presents a cluster as one standalone Redis. */
export class Gateway {
  readonly #shared: Shared;
  readonly #server: Server;
  readonly #timeoutMs: number;
  readonly #maxConnections: number;
  readonly #connections = new Set<Connection>();
  /** Includes those that are in a handshake or closing. */
  readonly #sockets = new Set<Socket>();
  #allowsAnonymous = false;

  private constructor(options: GatewayOptions) {
    this.#timeoutMs = options.timeoutMs;
    this.#maxConnections = options.maxConnections ?? limits.connections;
    const values = new ValueBudget(options.maxRunningBytes ?? limits.runningBytes);
    const scriptMs = options.scriptTimeoutMs ?? Math.min(limits.scriptMs, Math.ceil(options.timeoutMs / 2));
    this.#shared = {
      values,
      pool: new ClientPool(options.connect, options.timeoutMs, values, options.prefix),
      workers: new WorkerPool(scriptMs, options.timeoutMs),
      cursors: new Cursors(),
      budget: new BufferBudget(options.maxBufferBytes ?? limits.bufferBytes),
      totals: { connections: 0, commands: 0 },
      certificateExpiresAtMs: options.certificateExpiresAtMs ?? (() => Number.POSITIVE_INFINITY),
      disabled: commandsNamed(options.disabledCommands ?? []),
      audit: options.audit ?? (() => {}),
      warn: options.warn,
    };
    this.#server = createListener(options, (socket) => this.#accept(socket));
    this.#server.maxConnections = this.#maxConnections + SPARE_SOCKETS;
    this.#server.on('connection', (socket) => {
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
    });
  }

  /** Rejects if the cluster is unreachable or the address cannot be bound. */
  static async start(options: GatewayOptions): Promise<Gateway> {
    if (options.prefix !== undefined) checkPrefix(options.prefix);
    const gateway = new Gateway(options);
    const { pool } = gateway.#shared;
    try {
      const login = await pool.logIn(undefined);
      login?.release();
      gateway.#allowsAnonymous = login !== undefined;
      await once(gateway.#server.listen(options.port, options.host), 'listening');
    } catch (error) {
      await pool.close();
      throw error;
    }
    gateway.#server.on('error', ({ message }) => options.warn(`cannot accept a connection: ${message}`));
    return gateway;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** Whether commands needed no AUTH when the gateway started. */
  get allowsAnonymous(): boolean {
    return this.#allowsAnonymous;
  }

  /** Starts no further command, and waits for twice the timeout at most until the others are answered. */
  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const connection of this.#connections) connection.end();
    const timer = setTimeout(() => {
      for (const socket of this.#sockets) socket.destroy();
    }, 2 * this.#timeoutMs);
    await closed;
    clearTimeout(timer);
    await Promise.all([this.#shared.pool.close(), this.#shared.workers.close()]);
  }

  #accept(socket: Socket): void {
    // Every error is followed by 'close'.
    socket.on('error', () => {});
    if (!this.#server.listening) {
      socket.destroy();
    } else if (this.#connections.size >= this.#maxConnections) {
      socket.end('-ERR max number of clients reached\r\n', () => socket.destroy());
    } else {
      const connection = new Connection(socket, this.#shared);
      this.#connections.add(connection);
      void connection
        .serve()
        .catch((error: Error) =>
          this.#shared.warn(`closed a connection after an internal error: ${error.stack}`),
        )
        .finally(() => this.#connections.delete(connection));
    }
  }
}
