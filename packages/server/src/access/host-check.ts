import type { IncomingMessage } from 'node:http';
import type { Refusal } from '@flotilla/transport';
import { hasForeignHost } from '@flotilla/transport/internal/foreign-host';
import { type Route, routeOf } from './route-rules.ts';

/** Probes and clients may come through a load balancer. A page cannot open `/client` unless its origin is listed. */
const UNDER_ANY_NAME: readonly string[] = ['/startupz', '/livez', '/readyz', '/client'] satisfies Route[];

const REFUSAL: Refusal = {
  status: 403,
  text:
    'without TLS, this store does not answer under this host name: use its IP address or its advertised address, or ' +
    'list http://NAME in --origins',
};

/** Keeps the pages of other sites from reading a store that their visitor's browser can reach. */
export function hostRefusal(
  request: Pick<IncomingMessage, 'url' | 'headers' | 'socket'>,
  address: string,
  origins: readonly string[],
): Refusal | undefined {
  if (UNDER_ANY_NAME.includes(routeOf(request.url).name)) return undefined;
  return hasForeignHost(request, address, origins) ? REFUSAL : undefined;
}
