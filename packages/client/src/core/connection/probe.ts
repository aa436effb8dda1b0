import type { StoreId } from '@flotilla/base';
import type { ClientPorts } from '../options.ts';
import { Channel } from './channel.ts';

export interface ProbedStore {
  readonly storeId: StoreId;
  readonly clusterId: string;
}

/**
 * Finds out which store, of whichever cluster, would serve this client at an address. `done` receives undefined if
 * none would. It is not called if the caller closes the channel first.
 */
export function probe(
  ports: ClientPorts,
  address: string,
  done: (store: ProbedStore | undefined) => void,
): Channel {
  return new Channel(ports, address, '', {
    onWelcome: ({ storeId, clusterId }, channel) => {
      channel.close('only the cluster ID was needed');
      done({ storeId, clusterId });
    },
    onFrame: () => {},
    onEnd: () => done(undefined),
  });
}
