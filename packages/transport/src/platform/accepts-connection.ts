import { once } from 'node:events';
import { connect } from 'node:net';
import { parseAddress } from '../address.ts';

/** Allows for a slow DNS server, and for two lost attempts to connect. */
const WAIT_MS = 5_000;

/** Whether anything accepts a TCP connection at `host:port`. It sends nothing, so the answer depends on no credentials. */
export async function acceptsConnection(address: string): Promise<boolean> {
  const socket = connect(parseAddress(address));
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(WAIT_MS) });
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
