import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { Socket } from 'node:net';
import { FlotillaError } from '@flotilla/client';
import { httpLimits, limits } from '../limits.ts';
import { BufferBudget } from '../server/buffer-budget.ts';
import { Listener, type ListenerOptions } from '../server/listener.ts';
import type { Api, ApiOptions } from './api.ts';
import { shuttingDown } from './errors.ts';
import { Exchange } from './exchange.ts';
import { answerPreflight, checkLoopbackHost, checkOrigin, isLoopback, parseOrigin } from './guards.ts';

export interface HttpGatewayOptions extends ListenerOptions, ApiOptions {
  /** The origins of web pages that may call the API. */
  readonly allowedOrigins?: readonly string[] | undefined;
  readonly maxConnections?: number;
  readonly maxBufferBytes?: number;
}

/** The server of the HTTP API. Until its first use, it neither loads the routes nor connects to the cluster. */
export class HttpGateway {
  readonly #options: HttpGatewayOptions;
  readonly #origins: ReadonlySet<string>;
  readonly #checksHost: boolean;
  readonly #budget: BufferBudget;
  readonly #listener: Listener;
  readonly #exchanges = new Set<Exchange>();
  readonly #pipelined = new WeakMap<Socket, { count: number }>();
  #api: Promise<Api> | undefined;

  private constructor(options: HttpGatewayOptions) {
    this.#options = options;
    this.#origins = new Set(options.allowedOrigins?.map(parseOrigin));
    this.#checksHost = options.tls === undefined && isLoopback(options.host);
    this.#budget = new BufferBudget(options.maxBufferBytes ?? limits.bufferBytes);
    const timeouts = { requestTimeout: httpLimits.transferMs, keepAliveTimeout: httpLimits.idleMs };
    const accept = this.#accept.bind(this);
    this.#listener = new Listener(options, options.maxConnections ?? limits.connections, {
      plain: (settings) => createServer({ ...settings, ...timeouts }, accept),
      secure: (settings) => createTlsServer({ ...settings, ...timeouts }, accept),
    });
  }

  /** Rejects if the address cannot be bound. */
  static async start(options: HttpGatewayOptions): Promise<HttpGateway> {
    const gateway = new HttpGateway(options);
    await gateway.#listener.listen();
    return gateway;
  }

  get port(): number {
    return this.#listener.port;
  }

  /** Asks the cluster whether it serves requests without a token. Rejects if it is unreachable. */
  async allowsAnonymous(): Promise<boolean> {
    return (await this.#load()).accepts(undefined);
  }

  /** Ends watches and lock waits, and waits for `graceMs` at most until the other requests are answered. */
  async close(graceMs: number = 2 * this.#options.timeoutMs): Promise<void> {
    const closed = this.#listener.close(graceMs);
    for (const exchange of this.#exchanges) exchange.stop();
    await closed;
    await (await this.#api)?.close();
  }

  #load(): Promise<Api> {
    this.#api ??= import('./api.ts').then(({ Api }) => new Api(this.#options));
    return this.#api;
  }

  /** Runs the requests of a connection one at a time. Node.js passes on pipelined ones at once, without the socket. */
  #accept(request: IncomingMessage, response: ServerResponse): void {
    if (response.socket !== null) {
      void this.#serve(request, response);
      return;
    }
    const waiting = this.#pipelined.get(request.socket) ?? { count: 0 };
    this.#pipelined.set(request.socket, waiting);
    if (++waiting.count > httpLimits.pipelined) request.socket.destroy();
    response.once('socket', () => {
      waiting.count--;
      queueMicrotask(() => void this.#serve(request, response));
    });
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const exchange = new Exchange(request, response, this.#budget);
    this.#exchanges.add(exchange);
    try {
      if (this.#checksHost) checkLoopbackHost(request);
      checkOrigin(exchange, this.#origins);
      if (!this.#listener.isOpen) {
        exchange.stop();
        throw shuttingDown();
      }
      if (request.method === 'OPTIONS') answerPreflight(exchange);
      else await (await this.#load()).serve(exchange);
    } catch (error) {
      if (!(error instanceof FlotillaError))
        this.#options.warn(`an HTTP request failed with an internal error: ${(error as Error).stack}`);
      exchange.fail(error);
    } finally {
      this.#exchanges.delete(exchange);
    }
  }
}
