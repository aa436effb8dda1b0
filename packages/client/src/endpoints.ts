import { must } from '@flotilla/base';
import { type ProbedStore, probe } from './core/connection/probe.ts';
import type { ClientCore } from './core/index.ts';
import type { Db } from './db.ts';
import { findOtherCluster, unlistedEndpoints } from './sites/other-clusters.ts';
import { warnOnce } from './warnings.ts';

export { acceptsConnection } from '@flotilla/transport';

/** The cores of the clients that `connect` has returned. A member of `Db` would become public. */
export const coresOfClients: WeakMap<Db, ClientCore> = new WeakMap();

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
    const channel = probe(
      must(coresOfClients.get(db), 'the client comes from connect').ports,
      address,
      resolve,
    );
    signal.addEventListener('abort', () => {
      channel.close('the store did not answer in time');
      resolve(undefined);
    });
  });
}

/** Returns the ID of a second cluster among the endpoints, if one of the two is or was a standby or demoted. */
export async function otherSiteOf(db: Db): Promise<string | undefined> {
  const core = coresOfClients.get(db);
  const config = core?.routes.config;
  if (core === undefined || config === undefined) return undefined;
  const hasRole = config.extensions?.standby !== undefined;
  const { length } = core.settings.endpoints;
  // An ordinary cluster that is addressed by other names needs no further handshakes.
  if (!hasRole && unlistedEndpoints(core).length === length && length <= config.stores.length)
    return undefined;
  return (await findOtherCluster(core, ({ role }) => hasRole || role !== undefined))?.clusterId;
}

export function warnOfForeignEndpoint(address: string, clusterId: string): void {
  warnOnce(
    'FLOTILLA_CLUSTER_MISMATCH',
    `this client uses cluster ${clusterId}, but its endpoint ${address} belongs to another cluster. ` +
      'Clients without a cluster ID may reach either, and then share neither keys nor locks: ' +
      'correct the endpoints. `flotilla doctor` lists the cluster of each',
  );
}
