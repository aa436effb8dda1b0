import { once } from 'node:events';
import { createServer } from 'node:http';
import { withIpv4Fallback } from '@flotilla/server/endpoint';
import { addressText, parseAddress } from '@flotilla/server/texts';
import { CommandFailure, messageOf } from './failure.ts';
import { parseOption, variable } from './globals.ts';

/** Not a flag, because an overlay that replaces a container's arguments would then fail the readiness probe. */
const VARIABLE = 'FLOTILLA_READINESS_ADDRESS';

const CONNECTIONS_MAX = 64;
const IDLE_MS = 5_000;

/** Serves `/readyz` if the environment names an address. Returns a function that stops the server. */
export async function serveReadiness(
  environment: NodeJS.ProcessEnv,
  isReady: () => boolean,
): Promise<() => void> {
  const setting = variable(environment, VARIABLE);
  if (setting === undefined) return () => {};
  const address = parseOption(VARIABLE, () => parseAddress(setting));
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
      `cannot listen on ${addressText(address)}: ${messageOf(error)}. Change ${VARIABLE}`,
    );
  });
  return () => server.close().closeAllConnections();
}
