import { once } from 'node:events';
import { createServer } from 'node:http';
import { parseOrigin } from '../http/guards.ts';
import type { HttpGatewayOptions } from '../http/http-gateway.ts';
import type { Monitor } from './monitor.ts';

const MAX_SOCKETS = 256;

/** Serves only the probes and metrics, without TLS. Rejects if the address cannot be bound. */
export async function serveMonitor(
  monitor: Monitor,
  { host, port }: { readonly host: string; readonly port: number },
  { allowedOrigins = [], warn }: Pick<HttpGatewayOptions, 'allowedOrigins' | 'warn'>,
): Promise<Disposable> {
  const origins = allowedOrigins.map(parseOrigin);
  const server = createServer((request, response) => {
    void monitor
      .page(request, host, origins)
      .then(({ status, headers, text }) => response.writeHead(status, headers).end(text));
  });
  server.maxConnections = MAX_SOCKETS;
  await once(server.listen(port, host), 'listening');
  server.on('error', ({ message }) => warn(`cannot accept a connection: ${message}`));
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}
