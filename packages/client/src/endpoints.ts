import { must } from '@flotilla/base';
import { type ProbedStore, probe } from './core/connection/probe.ts';
import type { ClientPorts } from './core/index.ts';
import type { Db } from './db.ts';
import { warnOnce } from './warnings.ts';

/** The ports of the clients that `connect` has returned. A member of `Db` would become part of its released type. */
export const portsOfClients: WeakMap<Db, ClientPorts> = new WeakMap();

/**
 * Returns the store that accepts the credentials of `db` at an address. Returns undefined if the connection fails, or
 * when the signal is aborted.
 */
export async function storeAt(
  db: Db,
  address: string,
  signal: AbortSignal,
): Promise<ProbedStore | undefined> {
  if (signal.aborted) return undefined;
  return new Promise((resolve) => {
    const channel = probe(must(portsOfClients.get(db), 'the client comes from connect'), address, resolve);
    signal.addEventListener('abort', () => {
      channel.close('the store did not answer in time');
      resolve(undefined);
    });
  });
}

export function warnOfForeignEndpoint(address: string, clusterId: string): void {
  warnOnce(
    'FLOTILLA_CLUSTER_MISMATCH',
    `this client uses cluster ${clusterId}, but its endpoint ${address} belongs to another cluster. ` +
      'Clients without a cluster ID may reach either, and then share neither keys nor locks: ' +
      'correct the endpoints. `flotilla doctor` lists the cluster of each',
  );
}
