import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { addressText, DEFAULT_HOST, isLoopback, isWildcard } from '@flotilla/server/texts';
import { CommandFailure } from '../../framework/failure.ts';
import type { StoreLaunch } from '../supervisor/store-process.ts';

/** Plans the stores and groups of a local cluster before any process starts. */

export interface DevOptions {
  readonly directory: string;
  readonly stores: number;
  /** The IPv4 address to listen on. */
  readonly host?: string;
  readonly port: number;
  readonly groups: number;
  readonly shards: number;
  /** Undefined keeps the layout of an existing cluster. */
  readonly layout?: 'hash' | 'range' | undefined;
}

/** Paths of files. */
export interface DevCredentials {
  readonly tlsCa: string;
  readonly tlsCert: string;
  readonly tlsKey: string;
  readonly tokenFile: string;
}

export interface DevPlan {
  readonly stores: readonly StoreLaunch[];
  readonly listenHost: string;
  readonly endpoints: readonly string[];
  /** The stores of each data group, by gid. */
  readonly groups: Readonly<Record<number, readonly string[]>>;
  /** What a client needs if the stores use TLS. */
  readonly credentials?: DevCredentials;
}

const REPLICAS = 3;

function idOf(at: number): string {
  return `s${at + 1}`;
}

/** The address of a listener for this machine. Clients that cannot reach it are relayed by their endpoint. */
export function reachableAddress(host: string, port: number): string {
  return addressText({ host: isWildcard(host) ? DEFAULT_HOST : host, port });
}

export function planDev(options: DevOptions): DevPlan {
  const { directory, stores, host = DEFAULT_HOST, port, groups, shards, layout } = options;
  if (port + stores - 1 > 65_535) {
    throw new CommandFailure(`--port ${port} is too high for ${stores} stores: the highest port is 65535`);
  }
  const ids = Array.from({ length: stores }, (_, at) => idOf(at));
  const endpoints = ids.map((_, at) => reachableAddress(host, port + at));
  const bootstrapIds = ids.slice(0, REPLICAS);
  return {
    listenHost: host,
    endpoints,
    groups: Object.fromEntries(
      Array.from({ length: groups }, (_, at) => [at + 1, replicasOf(ids, at)] as const),
    ),
    stores: ids.map((id, at) => {
      const address = endpoints[at] as string;
      const data = join(directory, id);
      const others = endpoints.filter((endpoint) => endpoint !== address);
      const args = ['store', '--id', id, '--listen', `${host}:${port + at}`, '--data', data];
      if (isWildcard(host)) args.push('--advertise', address);
      // This has no effect on a store with TLS.
      if (!isLoopback(host)) args.push('--insecure');
      if (others.length > 0) args.push('--join', others.join(','));
      if (bootstrapIds.includes(id))
        args.push('--bootstrap', bootstrapIds.join(','), '--shards', String(shards));
      if (layout !== undefined) args.push('--layout', layout);
      return { id, address, data, args: [...args, '--dev'] };
    }),
  };
}

/** Picks up to three stores round-robin, to spread leaders and load. */
function replicasOf(ids: readonly string[], group: number): string[] {
  const count = Math.min(REPLICAS, ids.length);
  const chosen = Array.from({ length: count }, (_, at) => ids[(group + at) % ids.length] as string);
  return ids.filter((id) => chosen.includes(id));
}

interface FoundIdentity {
  readonly storeId: string;
  readonly clusterId: string;
}

/** Reads the identity file if possible. Reporting an invalid one is left to the store. */
function identityIn(data: string): FoundIdentity | undefined {
  try {
    const found = JSON.parse(readFileSync(join(data, 'identity.json'), 'utf8'));
    const { storeId, clusterId } = found as FoundIdentity;
    // A store that stopped before bootstrap has no cluster ID.
    const isNamed = typeof storeId === 'string' && typeof clusterId === 'string' && clusterId !== '';
    return isNamed ? { storeId, clusterId } : undefined;
  } catch {
    return undefined;
  }
}

/** Rejects data directories that cannot form one cluster. Returns whether any data exists. */
export function checkData(plan: DevPlan): boolean {
  let first: { readonly plan: StoreLaunch; readonly clusterId: string } | undefined;
  for (const store of plan.stores) {
    const identity = identityIn(store.data);
    if (identity === undefined) continue;
    if (identity.storeId !== store.id) {
      throw new CommandFailure(
        `${store.data} belongs to store ${identity.storeId}, not to ${store.id}: rename the directory, or choose another one with --dir`,
      );
    }
    if (first !== undefined && first.clusterId !== identity.clusterId) {
      throw new CommandFailure(
        `${store.data} belongs to cluster ${identity.clusterId}, but ${first.plan.data} to cluster ${first.clusterId}: ` +
          'move one of them elsewhere, or choose another directory with --dir',
      );
    }
    first ??= { plan: store, clusterId: identity.clusterId };
  }
  return first !== undefined;
}

/** Returns the stores that have data but are not in the plan. */
export function omittedStores(directory: string, plan: DevPlan): string[] {
  let names: string[];
  try {
    names = readdirSync(directory);
  } catch {
    return [];
  }
  const planned = plan.stores.map(({ id }) => id);
  return names
    .filter((name) => /^s\d+$/.test(name) && !planned.includes(name))
    .filter((name) => identityIn(join(directory, name)) !== undefined);
}
