import { FlotillaError } from '@flotilla/base';
import type { Listener, Network, Socket, SocketHandler, SocketPath } from '@flotilla/ports';

type Accept = (socket: Socket, path: SocketPath) => SocketHandler | undefined;

/**
 * Calls `open` with the address. `[::]` accepts both IPv6 and IPv4, and falls back to `0.0.0.0` on a kernel without
 * IPv6, so that one setting works on every network.
 */
export async function withIpv4Fallback<T>(
  address: string,
  open: (address: string) => Promise<T>,
): Promise<T> {
  try {
    return await open(address);
  } catch (error) {
    const code = error instanceof FlotillaError ? error.details.cause : (error as NodeJS.ErrnoException).code;
    if (code !== 'EAFNOSUPPORT' || !address.startsWith('[::]:')) throw error;
    return open(address.replace('[::]', '0.0.0.0'));
  }
}

export function openListener(
  network: Pick<Network, 'listen'>,
  address: string,
  accept: Accept,
): Promise<Listener> {
  return withIpv4Fallback(address, (each) => listen(network, each, accept));
}

function listen(network: Pick<Network, 'listen'>, address: string, accept: Accept): Promise<Listener> {
  return new Promise((resolve, reject) => {
    network.listen(address, accept, (result) => {
      if ('listener' in result) resolve(result.listener);
      else reject(result.failure);
    });
  });
}
