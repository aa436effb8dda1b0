import type { IncomingMessage, ServerResponse } from 'node:http';
import type { SocketPath } from '@flotilla/ports';
import type { Refusal } from '@flotilla/transport';
import type { Route } from './access/route-rules.ts';
import type { ConsoleRoutes } from './console/routes.ts';
import { HttpError } from './http-error.ts';

/** The data behind the HTTP endpoints: probes, metrics, status and the console. */

export interface HttpHandlers {
  /** Reasons to restart this process; empty if it is healthy. */
  livenessFailures(): readonly string[];
  /** Whether the store can serve clients, with human-readable reasons if not. */
  readiness(): { readonly ready: boolean; readonly reasons: readonly string[] };
  /** In the Prometheus text format. */
  metrics(): Promise<string>;
  queueMetrics(request: IncomingMessage): Promise<string>;
  status(): unknown;
  readonly console: ConsoleRoutes;
  /** Console files by path; may be empty. */
  readonly pages: StaticPages;
}

/** Static files by URL path, supplied by the caller that starts the store. */
export type StaticPages = ReadonlyMap<string, StaticPage>;
interface StaticPage {
  readonly contentType: string;
  readonly body: Uint8Array;
}

type Handler = (handlers: HttpHandlers, request: IncomingMessage) => Promise<Reply> | Reply;

interface Reply {
  readonly code: number;
  readonly contentType: string;
  readonly body: string | Uint8Array;
}

/** Allows same-origin resources only and forbids framing. */
const contentSecurityPolicy =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/** The routes that only the console's page requests. */
const CONSOLE_ROUTE = /^\/(console|client)\//;

const TEXT = 'text/plain; charset=utf-8';
const METRICS = 'text/plain; version=0.0.4; charset=utf-8';
const JSON_TYPE = 'application/json; charset=utf-8';

const routes: Readonly<Record<string, Handler>> = {
  // Any response means that the data directory is open, which can take a while after a crash.
  '/startupz': () => probe('started', 'not started', []),
  // Checks only the event loop and the disk. Restarting a store because it lacks a quorum would make an
  // outage worse.
  '/livez': (handlers) => probe('ok', 'not alive', handlers.livenessFailures()),
  '/readyz': (handlers) => probe('ready', 'not ready', handlers.readiness().reasons),
  '/metrics': async (handlers) => ({ code: 200, contentType: METRICS, body: await handlers.metrics() }),
  '/metrics/queues': async (handlers, request) => ({
    code: 200,
    contentType: METRICS,
    body: await handlers.queueMetrics(request),
  }),
  '/api/status': (handlers) => ({
    code: 200,
    contentType: JSON_TYPE,
    body: `${JSON.stringify(handlers.status(), undefined, 2)}\n`,
  }),
  '/console/user': (handlers, request) =>
    json({ name: handlers.console.accessOf(request).rights.user?.name }),
  '/console/traffic': async (handlers, request) => json(await handlers.console.traffic(request)),
  '/client/prefixes': async (handlers, request) => json(handlers.console.prefixes(request)),
  '/client/keys': async (handlers, request) => json(await handlers.console.keys(request)),
  '/client/value': async (handlers, request) => json(await handlers.console.value(request)),
  '/client/queues': async (handlers, request) => json(await handlers.console.queues(request)),
  '/client/tags': async (handlers, request) => json(await handlers.console.usage('tags', request)),
  '/client/sizes': async (handlers, request) => json(await handlers.console.usage('sizes', request)),
  '/client/disk': async (handlers, request) => json(await handlers.console.usage('disk', request)),
} satisfies Record<Exclude<Route, SocketPath>, Handler>;

function json(value: unknown): Reply {
  return { code: 200, contentType: JSON_TYPE, body: JSON.stringify(value) };
}

/** Builds the response to a health probe. The status code is for probes, and the body is for operators. */
function probe(good: string, bad: string, reasons: readonly string[]): Reply {
  const isGood = reasons.length === 0;
  const lines = reasons.map((reason) => `- ${reason}\n`).join('');
  return { code: isGood ? 200 : 503, contentType: TEXT, body: `${isGood ? good : bad}\n${lines}` };
}

/** Serves one HTTP request. It always responds and never throws. */
export function serveHttp(
  handlers: HttpHandlers,
  refusalOf: (request: IncomingMessage) => Refusal | undefined,
  request: IncomingMessage,
  response: ServerResponse,
  failed: (error: Error) => void,
): void {
  const reply = (async (): Promise<Reply> => {
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      return { code: 405, contentType: TEXT, body: 'only GET and HEAD are allowed\n' };
    }
    // Probes ignore query strings such as `?verbose`; their responses are always verbose.
    const [path = ''] = (request.url ?? '').split('?');
    const refusal = refusalOf(request);
    if (refusal !== undefined) {
      // For `Basic`, a browser prompts for the token as a password. The console has its own form.
      const scheme = CONSOLE_ROUTE.test(path) ? 'Bearer' : 'Basic';
      if (refusal.status === 401) response.setHeader('www-authenticate', `${scheme} realm="flotilla"`);
      return { code: refusal.status, contentType: TEXT, body: `${refusal.text}\n` };
    }
    const handler = Object.hasOwn(routes, path) ? routes[path] : undefined;
    const page = handlers.pages.get(path);
    if (page !== undefined) return { code: 200, ...page };
    if (path.endsWith('/') && handlers.pages.has(path.slice(0, -1))) {
      response.setHeader('location', path.slice(0, -1));
      return { code: 308, contentType: TEXT, body: '' };
    }
    if (handler === undefined) {
      const documents = [...handlers.pages].filter(([, each]) => each.contentType.startsWith('text/html'));
      const own = Object.keys(routes).filter((name) => !CONSOLE_ROUTE.test(name));
      const paths = [...own, ...documents.map(([name]) => name)];
      return { code: 404, contentType: TEXT, body: `not found; available paths: ${paths.join(' ')}\n` };
    }
    return handler(handlers, request);
  })();
  reply
    .catch((error: Error): Reply => {
      if (error instanceof HttpError)
        return { code: error.status, contentType: TEXT, body: `${error.message}\n` };
      failed(error);
      return { code: 500, contentType: TEXT, body: 'internal error; see the store log\n' };
    })
    .then(({ code, contentType, body }) => {
      response.writeHead(code, {
        'content-type': contentType,
        'cache-control': 'no-store',
        'x-content-type-options': 'nosniff',
        'content-security-policy': contentSecurityPolicy,
        'referrer-policy': 'no-referrer',
      });
      response.end(request.method === 'HEAD' ? undefined : body);
    })
    .catch(failed);
}
