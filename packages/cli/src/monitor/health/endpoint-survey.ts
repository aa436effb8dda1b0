import dns from 'node:dns/promises';
import { once, setMaxListeners } from 'node:events';
import type { Db } from '@flotilla/client';
import { storeAt } from '@flotilla/client/internal/endpoints';
import { addressText, parseAddress } from '@flotilla/server/texts';

/** The shortest wait for a silent endpoint. One that refuses the connection causes no wait. */
const WAIT_MS = 1000;

export interface EndpointStore {
  readonly address: string;
  readonly storeId: string;
  readonly clusterId: string;
  readonly role?: string | undefined;
}

export interface EndpointSurvey {
  readonly stores: readonly EndpointStore[];
  /** The addresses that neither accepted nor refused the connection in time. */
  readonly silent: readonly string[];
}

/** Returns the addresses of a name that has several. */
async function addressesOf(endpoint: string): Promise<string[]> {
  const { host, port } = parseAddress(endpoint);
  const found = await dns.lookup(host, { all: true }).catch(() => []);
  return found.length > 1 ? found.map(({ address }) => addressText({ host: address, port })) : [];
}

/**
 * Asks all endpoints for their cluster, in parallel. Gives up on silent ones once `WAIT_MS` has passed and the
 * caller's other work has ended.
 */
export async function surveyEndpoints(
  database: Db,
  endpoints: readonly string[],
  otherWork: Promise<unknown>,
): Promise<EndpointSurvey> {
  const limit = new AbortController();
  const { signal } = limit;
  setMaxListeners(0, signal);
  const abort = (): void => limit.abort();
  const timer = setTimeout(() => void otherWork.then(abort, abort), WAIT_MS);

  const stores: EndpointStore[] = [];
  const unanswered = new Set<string>();
  const ask = async (address: string): Promise<void> => {
    unanswered.add(address);
    const store = await storeAt(database, address, signal);
    if (!signal.aborted) unanswered.delete(address);
    if (store !== undefined) stores.push({ address, ...store });
  };
  // The name itself is dialled too, because a TLS proxy may route by it.
  const questions = endpoints.flatMap((endpoint) => [
    ask(endpoint),
    addressesOf(endpoint).then((addresses) => Promise.all(addresses.map(ask))),
  ]);
  // A DNS lookup cannot be cancelled.
  await Promise.race([Promise.all(questions), once(signal, 'abort')]);
  clearTimeout(timer);
  return { stores, silent: [...unanswered] };
}
