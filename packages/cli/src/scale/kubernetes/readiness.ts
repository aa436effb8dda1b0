import { once } from 'node:events';
import { createServer } from 'node:http';
import { addressText, type HostPort } from '@flotilla/server/texts';
import { CommandFailure, messageOf } from '../../failure.ts';

const CONNECTIONS_MAX = 64;
const IDLE_MS = 5_000;

/** Serves `/readyz`. Returns a function that stops the server. */
export async function serveReadiness(address: HostPort, isReady: () => boolean): Promise<() => void> {
  const server = createServer(({ url }, response) => {
    if (url !== '/readyz') response.writeHead(404).end();
    else response.writeHead(isReady() ? 200 : 503).end();
  }).setTimeout(IDLE_MS);
  server.maxConnections = CONNECTIONS_MAX;
  await once(server.listen(address.port, address.host), 'listening').catch((error: Error) => {
    throw new CommandFailure(
      `cannot listen on ${addressText(address)}: ${messageOf(error)}. Change --monitor`,
    );
  });
  return () => server.close().closeAllConnections();
}
