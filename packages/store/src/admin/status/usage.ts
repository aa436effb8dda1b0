import type { Host } from '@flotilla/host';
import { localBytesOf, ShardState } from '@flotilla/kv';
import { limits, type StoreCounters } from '@flotilla/wire';
import {
  extensibleMessage,
  f64,
  type Layout,
  list,
  struct,
  u16,
  u53,
  type ValueOf,
} from '@flotilla/wire/layout';
import { isDataReplica } from '../../node/data-replicas.ts';
import type { ServiceStats } from '../../rpc/service-stats.ts';

/** Stats that only the console and the list of shards show. A store collects them only when a survey asks for them. */

/** A deposed leader may still list a shard that another local group has received. */
const SHARDS_MAX = 2 * limits.shardCountMax;

export interface ProcessUsage {
  /** User and system time of all threads since the process started. */
  readonly cpuMs: number;
  /** Resident set size. */
  readonly memoryBytes: number;
}

const shardSize = struct({ shard: u16, keys: u53, bytes: u53 });
type ShardSize = ValueOf<typeof shardSize>;

export const storeCounters: Layout<StoreCounters> = struct({
  atMs: f64,
  reads: u53,
  writes: u53,
  notLeader: u53,
  overloaded: u53,
  expired: u53,
  cpuMs: f64,
  memoryBytes: u53,
});

export const usageReport = extensibleMessage(
  struct({
    counters: storeCounters,
    /** The shards of the groups that the store leads, including those frozen for a move. */
    shards: list(shardSize, SHARDS_MAX),
  }),
);
export type Usage = ValueOf<typeof usageReport>;

interface CounterSources {
  readonly stats: Pick<ServiceStats, 'reads' | 'writes' | 'refused'>;
  readonly nowMs: number;
  /** Undefined in a simulation. */
  readonly process: ProcessUsage | undefined;
}

export function collectUsage(host: Pick<Host, 'replicas'>, counters: StoreCounters): Usage {
  const shards: ShardSize[] = [];
  for (const { isLeader, machine } of [...host.replicas()].filter(isDataReplica)) {
    if (!isLeader) continue;
    for (const status of machine.shards()) {
      const { shard, state, recordCount } = status;
      if (state === ShardState.serving || state === ShardState.frozen)
        shards.push({ shard, keys: recordCount, bytes: localBytesOf(status) });
    }
  }
  return { counters, shards };
}

export function collectCounters({ stats, nowMs, process }: CounterSources): StoreCounters {
  const { 'not-leader': notLeader, 'no-group': noGroup, expired, ...shortages } = stats.refused;
  return {
    atMs: nowMs,
    reads: stats.reads,
    writes: stats.writes,
    notLeader: notLeader + noGroup,
    overloaded: Object.values(shortages).reduce((sum, count) => sum + count, 0),
    expired,
    cpuMs: process?.cpuMs ?? 0,
    memoryBytes: process?.memoryBytes ?? 0,
  };
}
