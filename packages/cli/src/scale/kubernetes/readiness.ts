import { once } from 'node:events';
import { createServer } from 'node:http';
import { withIpv4Fallback } from '@flotilla/server/endpoint';
import { addressText, type HostPort, parseAddress } from '@flotilla/server/texts';
import { CommandFailure, messageOf } from '../../failure.ts';

/** Not a flag, because an overlay that replaces the scaler's arguments would then fail the readiness probe. */
export const MONITOR_VARIABLE = 'FLOTILLA_SCALER_MONITOR';

const CONNECTIONS_MAX = 64;
const IDLE_MS = 5_000;

/** Serves `/readyz`. Returns a function that stops the server. */
export async function serveReadiness(address: HostPort, isReady: () => boolean): Promise<() => void> {
  const server = createServer(({ url }, response) => {
    if (url !== '/readyz') response.writeHead(404).end();
    else response.writeHead(isReady() ? 200 : 503).end();
  }).setTimeout(IDLE_MS);
  server.maxConnections = CONNECTIONS_MAX;
  await withIpv4Fallback(addressText(address), (text) => {
    const { host, port } = parseAddress(text);
    return once(server.listen(port, host), 'listening');
  }).catch((error: Error) => {
    throw new CommandFailure(
      `cannot listen on ${addressText(address)}: ${messageOf(error)}. Change ${MONITOR_VARIABLE}`,
    );
  });
  return () => server.close().closeAllConnections();
}
