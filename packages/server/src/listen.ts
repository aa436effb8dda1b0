import { FlotillaError } from '@flotilla/base';
import type { Listener, Network, Socket, SocketHandler, SocketPath } from '@flotilla/ports';

type Accept = (socket: Socket, path: SocketPath) => SocketHandler | undefined;

/**
 * Opens a listener. `[::]` accepts both IPv6 and IPv4, and falls back to `0.0.0.0` on a kernel without IPv6, so
 * that one setting works on every network.
 */
export async function openListener(
  network: Pick<Network, 'listen'>,
  address: string,
  accept: Accept,
): Promise<Listener> {
  try {
    return await listen(network, address, accept);
  } catch (error) {
    const lacksIpv6 = error instanceof FlotillaError && error.details.cause === 'EAFNOSUPPORT';
    if (!lacksIpv6 || !address.startsWith('[::]:')) throw error;
    return listen(network, address.replace('[::]', '0.0.0.0'), accept);
  }
}

function listen(network: Pick<Network, 'listen'>, address: string, accept: Accept): Promise<Listener> {
  return new Promise((resolve, reject) => {
    network.listen(address, accept, (result) => {
      if ('listener' in result) resolve(result.listener);
      else reject(result.failure);
    });
  });
}
