import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';

/** DNS does not decide where these lead. */
const FIXED_NAME = /^(?:(?:[\w-]+\.)*localhost|[\d.]+|\[[\da-f:.]+\])$/;

function nameOf(hostAndPort: string): string {
  return hostAndPort.replace(/:\d+$/, '').toLowerCase();
}

/**
 * Whether a request uses a name that another site may have pointed at this server (DNS rebinding). With TLS, the browser
 * verifies the name itself. `address` is the server's own, and `origins` are those that its operator has listed.
 */
export function hasForeignHost(
  { headers: { host }, socket }: Pick<IncomingMessage, 'headers' | 'socket'>,
  address: string,
  origins: readonly string[],
): boolean {
  // Browsers always send the header.
  if (socket instanceof TLSSocket || host === undefined) return false;
  const name = nameOf(host);
  if (FIXED_NAME.test(name) || name === nameOf(address)) return false;
  return !origins.some((origin) => new URL(origin).hostname === name);
}
