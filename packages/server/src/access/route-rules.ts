/** What a path requires. An `open` path needs no credential, so that probes and scrapers hold none. */
export type RouteRule = 'open' | 'user' | 'monitor';

/** A new HTTP route does not compile without a row here. The transport restricts `/peer` to stores. */
const routeRules = {
  '/startupz': 'open',
  '/livez': 'open',
  '/readyz': 'open',
  '/metrics': 'open',
  // It names only the queues that the caller may read.
  '/metrics/queues': 'monitor',
  '/api/status': 'monitor',
  '/console/user': 'monitor',
  '/console/live': 'monitor',
  '/console/traffic': 'monitor',
  '/client': 'user',
  '/client/prefixes': 'monitor',
  // These also need read permission. A proxy that exposes only /console and /api exposes no keys.
  '/client/keys': 'monitor',
  '/client/value': 'monitor',
  '/client/queues': 'monitor',
  '/client/tags': 'monitor',
  '/client/sizes': 'monitor',
  '/client/disk': 'monitor',
} as const;

export type Route = keyof typeof routeRules;

/** The page and its files hold no data, and must load so that the page can ask for a token. */
const CONSOLE_FILE = /^\/console(\/|\/[\w-]+\.(css|js|svg))?$/;

/** Returns the route of a URL. An unknown path has the name `/console`. Its text comes from the client, and is never logged. */
export function routeOf(url = ''): { readonly name: string; readonly rule: RouteRule } {
  const [path = ''] = url.split('?');
  return Object.hasOwn(routeRules, path)
    ? { name: path, rule: routeRules[path as Route] }
    : { name: '/console', rule: CONSOLE_FILE.test(path) ? 'open' : 'monitor' };
}
