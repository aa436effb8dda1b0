import type { ClusterConfig } from '@flotilla/client';
import { configJson } from '../../cluster/config/text.ts';

/**
 * Collects cluster diagnostics. The cluster is probably unhealthy, so a part that cannot be fetched is
 * recorded with the reason instead of failing the bundle.
 */

/** The status fields needed to fetch the other parts. The bundle includes the full status. */
interface Status {
  readonly configNumber: number;
  readonly stores: readonly { readonly storeId: string; readonly address: string; readonly up: boolean }[];
}

export interface BundleSources {
  status(): Promise<Status>;
  moves(): Promise<unknown>;
  config(): Promise<unknown>;
  /** Config summaries, starting at `first`. */
  configs(first: number): AsyncIterable<unknown>;
  /** Raft role changes of the store's replicas. */
  transitions(store: string): Promise<unknown>;
  /** The metrics page of the store at that address. */
  metrics(address: string): Promise<string>;
}

interface StorePart {
  readonly transitions: unknown;
  /** The lines of the metrics page. */
  readonly metrics: readonly string[] | undefined;
}

export interface Bundle {
  readonly status: Status;
  readonly moves: unknown;
  readonly config: unknown;
  readonly configs: unknown;
  readonly stores: Readonly<Record<string, StorePart>>;
  /** Parts that could not be fetched, with reasons. */
  readonly missing: readonly string[];
}

/** Number of recent config summaries to include. */
const CONFIGS_MAX = 200;

/** The JSON form of a config without the boundaries of key ranges, which are parts of keys. */
export function withoutBoundaries(config: ClusterConfig): Record<string, unknown> {
  const { origins, extensions } = config;
  const split = extensions?.split;
  return {
    ...configJson(config),
    origins: origins?.map(({ parent, rule }) => ({ parent, rule: { kind: rule.kind } })),
    ...(split && { extensions: { ...extensions, split: { ...split, rule: { kind: split.rule.kind } } } }),
  };
}

/** Rejects only if the cluster status is unavailable. */
export async function gatherBundle(sources: BundleSources): Promise<Bundle> {
  const missing: string[] = [];
  const part = async <T>(what: string, read: () => Promise<T>): Promise<T | undefined> => {
    try {
      return await read();
    } catch (error) {
      missing.push(`${what}: ${(error as Error).message}`);
      return undefined;
    }
  };
  const status = await sources.status();
  const first = Math.max(1, status.configNumber - CONFIGS_MAX + 1);
  const storePart = async ({ storeId, address, up }: Status['stores'][number]): Promise<StorePart> => {
    if (!up) {
      missing.push(`store ${storeId}: not responding`);
      return { transitions: undefined, metrics: undefined };
    }
    const [transitions, page] = await Promise.all([
      part(`transitions of store ${storeId}`, () => sources.transitions(storeId)),
      part(`metrics of store ${storeId}`, () => sources.metrics(address)),
    ]);
    return { transitions, metrics: page?.trimEnd().split('\n') };
  };
  const [moves, config, configs, stores] = await Promise.all([
    part('moves', () => sources.moves()),
    part('current config', () => sources.config()),
    part('config history', () => Array.fromAsync(sources.configs(first))),
    Promise.all(status.stores.map(async (store) => [store.storeId, await storePart(store)] as const)),
  ]);
  return { status, moves, config, configs, stores: Object.fromEntries(stores), missing: missing.sort() };
}
