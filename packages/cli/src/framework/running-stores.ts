import { formatList } from '@flotilla/base';
import { ClusterMismatchError } from '@flotilla/client';
import { acceptsConnection } from '@flotilla/client/internal/endpoints';
import { connector } from './connect.ts';
import type { Access } from './globals.ts';

/** The check that precedes the loss of a store's data. It imports the client, so commands load it lazily. */

interface Store {
  readonly storeId: string;
  readonly address: string;
}

const HANDSHAKE_MS = 5_000;

/** A failed handshake is no sign that a store has stopped, because wrong credentials cause one too. */
async function mayRun(address: string, clusterId: string, access: Access): Promise<boolean> {
  if (!(await acceptsConnection(address))) return false;
  try {
    const database = await connector.open([address], HANDSHAKE_MS, access, undefined, clusterId);
    await database.close();
    return true;
  } catch (error) {
    return !(error instanceof ClusterMismatchError);
  }
}

/** Names the stores whose address accepts a connection and proves no other cluster ID. Returns undefined if there is none. */
export async function findRunning(
  stores: readonly Store[],
  clusterId: string,
  access: Access,
): Promise<string | undefined> {
  const answers = await Promise.all(stores.map(({ address }) => mayRun(address, clusterId, access)));
  const running = stores
    .filter((_, at) => answers[at])
    .map(({ storeId, address }) => `${storeId} at ${address}`);
  return running.length === 0 ? undefined : formatList(running);
}
