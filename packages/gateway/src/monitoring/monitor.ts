import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { expose } from '@flotilla/base';
import { OverloadedError } from '@flotilla/client';
import { hasForeignHost } from '@flotilla/transport/internal/foreign-host';
import { closureOf } from '../execution/failures.ts';
import { HttpTotals } from './http-totals.ts';
import { gatewayMetrics, type Monitored } from './metrics.ts';

/** Shorter than the timeouts of the probes in the manifests. */
const PROBE_MS = 2000;
const PATHS = /^\/(?:livez|readyz|metrics)(?=$|\?)/;
const FOREIGN_HOST =
  'without TLS, this gateway does not serve metrics under this host name: use its IP address, or list http://NAME in --allow-origin\n';

interface Page {
  readonly status: number;
  readonly headers: OutgoingHttpHeaders;
  readonly text: string;
}

function page(status: number, text: string, type = 'text/plain'): Page {
  const headers = {
    'content-type': `${type}; charset=utf-8`,
    'content-length': Buffer.byteLength(text),
    'x-content-type-options': 'nosniff',
  };
  return { status, headers, text };
}

export function isMonitorPath(url = ''): boolean {
  return PATHS.test(url);
}

/** The probes and metrics of a gateway process. They need no token. */
export class Monitor {
  readonly http: HttpTotals = new HttpTotals();
  readonly #servers: Monitored[] = [];
  readonly #certificateExpiresAtMs: () => number;
  /** Shared by all callers until it ends, so that they cannot multiply the requests to the stores. */
  #probe: Promise<string | undefined> | undefined;

  constructor(certificateExpiresAtMs: () => number = () => Number.POSITIVE_INFINITY) {
    this.#certificateExpiresAtMs = certificateExpiresAtMs;
  }

  add(server: Monitored): void {
    this.#servers.push(server);
  }

  /** `host` is the one that the server listens on, and `origins` are those of `--allow-origin`. */
  async page(request: IncomingMessage, host: string, origins: readonly string[]): Promise<Page> {
    const [path] = PATHS.exec(request.url ?? '') ?? [];
    if (path === '/metrics' && hasForeignHost(request, host, origins)) return page(403, FOREIGN_HOST);
    if (path === undefined) return page(404, 'there is no such path: use /livez, /readyz or /metrics\n');
    // A restart would not help a gateway whose cluster is down.
    if (path === '/livez') return page(200, 'ok\n');
    const problem = await this.#problem();
    if (path === '/readyz')
      return problem === undefined ? page(200, 'ready\n') : page(503, `not ready: ${problem}\n`);
    const text = expose(gatewayMetrics, {
      isReady: problem === undefined,
      servers: this.#servers,
      http: this.http,
      certificateExpiresAtMs: this.#certificateExpiresAtMs(),
    });
    return page(200, text, 'text/plain; version=0.0.4');
  }

  /** Whether the gateway reaches only a standby or a demoted cluster. */
  async isClusterClosed(): Promise<boolean> {
    const closures = await Promise.all(this.#servers.map((server) => server.probe().catch(closureOf)));
    return closures.some((closure) => closure !== undefined);
  }

  /** Returns why the gateway is not ready. */
  async #problem(): Promise<string | undefined> {
    if (this.#servers.some(({ listener }) => !listener.isOpen)) return 'the gateway is shutting down';
    this.#probe ??= this.#askStores();
    return await this.#probe;
  }

  #askStores(): Promise<string | undefined> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, PROBE_MS, `no store has answered within ${PROBE_MS / 1000} s`);
      void Promise.allSettled(this.#servers.map((server) => server.probe())).then((results) => {
        clearTimeout(timer);
        this.#probe = undefined;
        const errors: Error[] = results.flatMap((result) =>
          result.status === 'rejected' ? [result.reason] : [],
        );
        // Taking a busy gateway out of service would overload the others.
        resolve(errors.find((error) => !(error instanceof OverloadedError))?.message);
      });
    });
  }
}
