import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { Duplex } from 'node:stream';
import { FlotillaError, OverloadedError } from '@flotilla/client';
import { httpLimits, limits } from '../limits.ts';
import { isMonitorPath, Monitor } from '../monitoring/monitor.ts';
import { BufferBudget } from '../server/buffer-budget.ts';
import { Listener, type ListenerOptions } from '../server/listener.ts';
import type { Api, ApiOptions } from './api.ts';
import { HttpError } from './errors.ts';
import { Exchange } from './exchange.ts';
import {
  answerPreflight,
  checkLoopbackHost,
  checkMethod,
  checkOrigin,
  isLoopback,
  parseOrigin,
} from './guards.ts';
import { refuseConnection } from './protocol-errors.ts';

export interface HttpGatewayOptions extends ListenerOptions, ApiOptions {
  /** The origins of web pages that may call the API. */
  readonly allowedOrigins?: readonly string[] | undefined;
  /** Reports on this server, and on the others of the process. */
  readonly monitor?: Monitor;
  readonly maxConnections?: number;
  readonly maxBufferBytes?: number;
}

/** A socket that has sent a request. */
interface Connection {
  /** It was opened beyond the limit, and only gets a refusal. */
  readonly isSurplus: boolean;
  exchange: Exchange | undefined;
  pipelined: number;
}

/** The server of the HTTP API. Until its first use, it neither loads the routes nor connects to the cluster. */
export class HttpGateway {
  readonly #options: HttpGatewayOptions;
  readonly #origins: ReadonlySet<string>;
  readonly #checksHost: boolean;
  readonly #maxConnections: number;
  readonly #budget: BufferBudget;
  readonly #listener: Listener;
  readonly #monitor: Monitor;
  readonly #connections = new Map<Duplex, Connection>();
  #api: Promise<Api> | undefined;
  /** Set once the gateway stops. It fires when no reply has ended for a while. */
  #lingerTimer: NodeJS.Timeout | undefined;

  private constructor(options: HttpGatewayOptions) {
    this.#options = options;
    this.#origins = new Set(options.allowedOrigins?.map(parseOrigin));
    this.#checksHost = options.tls === undefined && isLoopback(options.host);
    this.#maxConnections = options.maxConnections ?? limits.connections;
    this.#budget = new BufferBudget(options.maxBufferBytes ?? limits.bufferBytes);
    this.#monitor = options.monitor ?? new Monitor();
    const timeouts = { requestTimeout: httpLimits.transferMs, keepAliveTimeout: httpLimits.idleMs };
    this.#listener = new Listener(options, this.#maxConnections + limits.spareSockets, {
      plain: (settings) => this.#attach(createServer({ ...settings, ...timeouts })),
      secure: (settings) => this.#attach(createTlsServer({ ...settings, ...timeouts })),
    });
  }

  /** Rejects if the address cannot be bound. */
  static async start(options: HttpGatewayOptions): Promise<HttpGateway> {
    const gateway = new HttpGateway(options);
    await gateway.#listener.listen();
    gateway.#monitor.add({
      protocol: 'http',
      listener: gateway.#listener,
      budget: gateway.#budget,
      totals: gateway.#monitor.http,
      probe: async () => (await gateway.#load()).probe(),
    });
    return gateway;
  }

  get port(): number {
    return this.#listener.port;
  }

  /** Asks the cluster whether it serves requests without a token. Rejects if it is unreachable. */
  async allowsAnonymous(): Promise<boolean> {
    return (await this.#load()).allowsAnonymous();
  }

  /**
   * Ends watches and lock waits, and waits for `graceMs` at most until the other requests are answered. Idle connections
   * stay open briefly and serve one more request, because a proxy that is just sending one could not repeat it.
   */
  async close(graceMs: number = 2 * this.#options.timeoutMs): Promise<void> {
    await this.#listener.close(graceMs, () => {
      for (const { exchange } of this.#connections.values()) exchange?.stop();
      this.#lingerTimer ??= setTimeout(() => {
        const isIdle = [...this.#connections.values()].every(({ exchange }) => exchange === undefined);
        if (isIdle) this.#listener.disconnect();
      }, httpLimits.lingerMs).unref();
    });
    clearTimeout(this.#lingerTimer);
    await (await this.#api)?.close();
  }

  #load(): Promise<Api> {
    this.#api ??= import('./api.ts').then(({ Api }) => new Api(this.#options));
    return this.#api;
  }

  #attach<Kind extends Server>(server: Kind): Kind {
    server.on('request', (request, response) => this.#accept(request, response));
    server.on('checkExpectation', (request, response) =>
      this.#accept(
        request,
        response,
        new HttpError(417, 'only "Expect: 100-continue" is supported: omit the header'),
      ),
    );
    server.on('clientError', (error, socket) =>
      refuseConnection(error, socket, this.#connections.get(socket)?.exchange),
    );
    return server;
  }

  #connectionOf(socket: Duplex): Connection {
    let connection = this.#connections.get(socket);
    if (connection === undefined) {
      connection = {
        isSurplus: this.#listener.sockets > this.#maxConnections,
        exchange: undefined,
        pipelined: 0,
      };
      this.#connections.set(socket, connection);
      socket.on('close', () => this.#connections.delete(socket));
    }
    return connection;
  }

  /** Runs the requests of a connection one at a time. Node.js passes on pipelined ones at once, without the socket. */
  #accept(request: IncomingMessage, response: ServerResponse, refusal?: HttpError): void {
    const connection = this.#connectionOf(request.socket);
    if (response.socket !== null) {
      void this.#serve(connection, request, response, refusal);
      return;
    }
    if (++connection.pipelined > httpLimits.pipelined) request.socket.destroy();
    response.once('socket', () => {
      connection.pipelined--;
      queueMicrotask(() => void this.#serve(connection, request, response, refusal));
    });
  }

  async #serve(
    connection: Connection,
    request: IncomingMessage,
    response: ServerResponse,
    refusal: HttpError | undefined,
  ): Promise<void> {
    const exchange: Exchange = new Exchange(request, response, this.#budget, () => {
      if (connection.exchange === exchange) connection.exchange = undefined;
      this.#lingerTimer?.refresh();
    });
    connection.exchange = exchange;
    if (connection.isSurplus || !this.#listener.isOpen) exchange.stop();
    const isMonitoring = isMonitorPath(request.url);
    try {
      if (refusal !== undefined) throw refusal;
      if (this.#checksHost) checkLoopbackHost(request);
      checkOrigin(exchange, this.#origins);
      if (isMonitoring) await this.#servePage(exchange);
      else if (connection.isSurplus)
        throw new OverloadedError(
          `this gateway already has ${this.#maxConnections} connections: try again, or raise --max-connections`,
        );
      else if (request.method === 'OPTIONS') answerPreflight(exchange);
      else await (await this.#load()).serve(exchange);
    } catch (error) {
      if (!(error instanceof FlotillaError))
        this.#options.warn(`an HTTP request failed with an internal error: ${(error as Error).stack}`);
      exchange.fail(error);
    }
    if (!isMonitoring && response.headersSent)
      this.#monitor.http.count(
        response.statusCode,
        exchange.isInterruptible ? undefined : performance.now() - exchange.receivedAtMs,
      );
  }

  async #servePage(exchange: Exchange): Promise<void> {
    if (exchange.request.method !== 'HEAD') checkMethod(exchange, 'GET');
    const { status, headers, text } = await this.#monitor.page(exchange.request, this.#options.host, [
      ...this.#origins,
    ]);
    exchange.send(status, headers, text);
  }
}
