import { createServer, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { InvalidArgumentError } from '@flotilla/client';
import { commandsNamed } from '../commands/table.ts';
import { ValueBudget } from '../execution/value-budget.ts';
import { limits } from '../limits.ts';
import type { Monitor } from '../monitoring/monitor.ts';
import { WorkerPool } from '../scripts/worker-pool.ts';
import { BufferBudget } from './buffer-budget.ts';
import type { Connect } from './client-pool.ts';
import { Connection } from './connection.ts';
import { Cursors } from './cursors.ts';
import { Listener, type ListenerOptions } from './listener.ts';
import { redisPool } from './redis-pool.ts';
import type { AuditRecord, Shared } from './session.ts';

export interface GatewayOptions extends ListenerOptions {
  /** Opens a client with the token of an AUTH command, or for the connections that send none. */
  readonly connect: Connect;
  /** The timeout of those clients. */
  readonly timeoutMs: number;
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
  /** Reports on this server, and on the others of the process. */
  readonly monitor?: Monitor;
  readonly maxConnections?: number;
  readonly maxBufferBytes?: number;
  readonly maxRunningBytes?: number;
}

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

/** A server that presents a cluster as one standalone Redis. */
export class Gateway {
  readonly #shared: Shared;
  readonly #listener: Listener;
  readonly #timeoutMs: number;
  readonly #maxConnections: number;
  readonly #connections = new Set<Connection>();
  #allowsAnonymous = false;

  private constructor(options: GatewayOptions) {
    this.#timeoutMs = options.timeoutMs;
    this.#maxConnections = options.maxConnections ?? limits.connections;
    const values = new ValueBudget(options.maxRunningBytes ?? limits.runningBytes);
    const scriptMs = options.scriptTimeoutMs ?? Math.min(limits.scriptMs, Math.ceil(options.timeoutMs / 2));
    this.#shared = {
      values,
      pool: redisPool(options.connect, options.timeoutMs, values, options.prefix),
      workers: new WorkerPool(scriptMs, options.timeoutMs),
      cursors: new Cursors(),
      budget: new BufferBudget(options.maxBufferBytes ?? limits.bufferBytes),
      totals: { connections: 0, requests: 0, failures: 0 },
      certificateExpiresAtMs: options.certificateExpiresAtMs ?? (() => Number.POSITIVE_INFINITY),
      hasPrefix: options.prefix !== undefined,
      disabled: commandsNamed(options.disabledCommands ?? []),
      audit: options.audit ?? (() => {}),
      warn: options.warn,
    };
    const accept = (socket: Socket): void => this.#accept(socket);
    this.#listener = new Listener(options, this.#maxConnections + limits.spareSockets, {
      plain: (settings) => createServer(settings, accept),
      secure: (settings) => createTlsServer(settings, accept),
    });
  }

  /** Rejects if the cluster is unreachable or the address cannot be bound. */
  static async start(options: GatewayOptions): Promise<Gateway> {
    if (options.prefix !== undefined) checkPrefix(options.prefix);
    const gateway = new Gateway(options);
    const { pool, budget, totals } = gateway.#shared;
    try {
      gateway.#allowsAnonymous = await pool.allowsAnonymous();
      await gateway.#listener.listen();
    } catch (error) {
      await pool.close();
      throw error;
    }
    options.monitor?.add({
      protocol: 'redis',
      listener: gateway.#listener,
      budget,
      totals,
      probe: () => pool.probe(),
    });
    return gateway;
  }

  get port(): number {
    return this.#listener.port;
  }

  /** Whether commands needed no AUTH when the gateway started. */
  get allowsAnonymous(): boolean {
    return this.#allowsAnonymous;
  }

  /** Starts no further command, and waits for twice the timeout at most until the others are answered. */
  async close(): Promise<void> {
    await this.#listener.close(2 * this.#timeoutMs, () => {
      for (const connection of this.#connections) connection.end();
    });
    await Promise.all([this.#shared.pool.close(), this.#shared.workers.close()]);
  }

  #accept(socket: Socket): void {
    // Every error is followed by 'close'.
    socket.on('error', () => {});
    if (!this.#listener.isOpen) {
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
