import type { IncomingMessage } from 'node:http';
import { quote } from '@flotilla/base';
import { InvalidArgumentError, PermissionDeniedError } from '@flotilla/client';
import { HttpError, unauthenticated } from './errors.ts';
import type { Exchange } from './exchange.ts';

/** Checks of a request's headers. Most keep web pages from using a gateway that the visitor's browser can reach. */

/** The argument is a host to listen on, or a `Host` header. */
export function isLoopback(host: string): boolean {
  return host === '::1' || /^(?:localhost|127(?:\.\d{1,3}){3}|\[::1\])(?::\d+)?$/i.test(host);
}

/** Returns the form in which browsers send an origin. */
export function parseOrigin(text: string): string {
  const url = URL.parse(text);
  if (url !== null && url.href === `${url.origin}/` && !text.includes('*')) return url.origin;
  throw new InvalidArgumentError(
    `${quote(text)} is not an origin: give a scheme and a host without a path or wildcard, like https://app.example.com`,
  );
}

/** Refuses a name that DNS rebinding has pointed at this machine. */
export function checkLoopbackHost({ headers: { host } }: IncomingMessage): void {
  if (host !== undefined && !isLoopback(host))
    throw new PermissionDeniedError(
      'without TLS, this gateway serves only loopback names: send "Host: localhost", in nginx with "proxy_set_header Host localhost"',
    );
}

export function checkOrigin({ request, response }: Exchange, allowed: ReadonlySet<string>): void {
  const { origin } = request.headers;
  if (origin === undefined) return;
  if (!allowed.has(origin))
    throw new PermissionDeniedError(
      'web pages of this origin may not use the gateway: list it in `flotilla gateway --allow-origin`',
    );
  response.setHeader('access-control-allow-origin', origin);
  response.setHeader('access-control-expose-headers', 'retry-after');
  response.setHeader('vary', 'origin');
}

export function answerPreflight(exchange: Exchange): void {
  const headers = {
    'access-control-allow-methods': 'GET, POST',
    'access-control-allow-headers': 'authorization, content-type',
    'access-control-max-age': '600',
  };
  exchange.send(204, headers, '');
}

export function checkMethod({ request, response }: Exchange, method: 'GET' | 'POST'): void {
  if (request.method === method) return;
  response.setHeader('allow', method);
  throw new HttpError(405, `${request.url} does not support ${request.method}: use ${method}`);
}

/** Ignoring one of these would turn a request that the caller believes to be conditional into an unconditional one. */
const fieldByHeader = Object.entries({
  'idempotency-key': '"requestId" of /v1/atomic',
  'if-match': '"ifVersion"',
  'if-none-match': '"ifAbsent"',
});

export function checkHeaders({ headers }: IncomingMessage): void {
  if (!/^application\/json\s*(?:;|$)/i.test(headers['content-type'] ?? ''))
    throw new HttpError(415, 'the body must be JSON: send "Content-Type: application/json"');
  if ((headers['content-encoding'] ?? 'identity') !== 'identity')
    throw new HttpError(415, 'the body is compressed: send it without a Content-Encoding');
  for (const [header, field] of fieldByHeader) {
    if (header in headers)
      throw new InvalidArgumentError(`the header ${header} is not supported: use the field ${field}`);
  }
}

/** A malformed header is refused, so that its request does not run anonymously. */
export function tokenOf({ headers: { authorization } }: IncomingMessage): string | undefined {
  if (authorization === undefined) return undefined;
  const token = /^bearer +([!-~]{1,4096})$/i.exec(authorization)?.[1];
  if (token === undefined) throw unauthenticated();
  return token;
}
