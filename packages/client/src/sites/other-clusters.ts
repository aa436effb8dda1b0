import { type ProbedStore, probe } from '../core/connection/probe.ts';
import type { ClientCore } from '../core/index.ts';
import { SILENT_SITE_MS } from './candidate.ts';

/** The endpoints that the client's config does not list. They are other names of its stores, or belong to other clusters. */
export function unlistedEndpoints({ routes, settings }: ClientCore): string[] {
  const advertised = new Set(routes.config?.stores.map(({ address }) => address));
  const endpoints = new Set(settings.endpoints);
  return endpoints.size === 1 ? [] : [...endpoints.difference(advertised)];
}

/** Returns the first matching store of another cluster that responds at an unlisted endpoint. `onOwn` receives each that leads to the client's own. */
export function findOtherCluster(
  core: ClientCore,
  matches: (store: ProbedStore) => boolean,
  onOwn?: (address: string) => void,
): Promise<ProbedStore | undefined> {
  const { ports, settings } = core;
  const addresses = unlistedEndpoints(core);
  let left = addresses.length;
  if (left === 0) return Promise.resolve(undefined);
  return new Promise((resolve) => {
    const end = (store?: ProbedStore): void => {
      ports.timers.clear(limit);
      for (const channel of channels) channel.close('no longer needed');
      resolve(store);
    };
    const limit = ports.timers.set(Math.min(SILENT_SITE_MS, settings.connectTimeoutMs), () => end());
    const channels = addresses.map((address) =>
      probe(ports, address, (store) => {
        if (store?.clusterId === core.clusterId) onOwn?.(address);
        if (store !== undefined && store.clusterId !== core.clusterId && matches(store)) end(store);
        else if (--left === 0) end();
      }),
    );
  });
}
