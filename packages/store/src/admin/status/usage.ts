import { Reader, Writer } from '@flotilla/base';
import type { Host } from '@flotilla/host';
import { localBytesOf, ShardState } from '@flotilla/kv';
import { limits, type StoreCounters } from '@flotilla/wire';
import { isDataReplica } from '../../node/data-replicas.ts';
import type { ServiceStats } from '../../rpc/service-stats.ts';

/** Stats that only the console shows. A store collects them only when a survey asks for them. */

export interface ProcessUsage {
  /** User and system time of all threads since the process started. */
  readonly cpuMs: number;
  /** Resident set size. */
  readonly memoryBytes: number;
}

interface ShardSize {
  readonly shard: number;
  readonly keys: number;
  readonly bytes: number;
}

export interface Usage {
  readonly counters: StoreCounters;
  /** The shards of the groups that the store leads, including those frozen for a move. */
  readonly shards: readonly ShardSize[];
}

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

const SHARD_BYTES = 18;
/** A deposed leader may still list a shard that another local group has received. */
const SHARDS_MAX = 2 * limits.shardCountMax;

export function writeCounters(out: Writer, counters: StoreCounters): void {
  out.f64(counters.atMs);
  out.u53(counters.reads);
  out.u53(counters.writes);
  out.u53(counters.notLeader);
  out.u53(counters.overloaded);
  out.u53(counters.expired);
  out.f64(counters.cpuMs);
  out.u53(counters.memoryBytes);
}

export function encodeUsage({ counters, shards }: Usage): Uint8Array {
  const out = new Writer(1024);
  writeCounters(out, counters);
  out.u32(shards.length);
  for (const { shard, keys, bytes } of shards) {
    out.u16(shard);
    out.u53(keys);
    out.u53(bytes);
  }
  return out.take();
}

export function readCounters(from: Reader): StoreCounters {
  return {
    atMs: from.f64(),
    reads: from.u53(),
    writes: from.u53(),
    notLeader: from.u53(),
    overloaded: from.u53(),
    expired: from.u53(),
    cpuMs: from.f64(),
    memoryBytes: from.u53(),
  };
}

/** Ignores trailing bytes, so that a later version can append stats. */
export function decodeUsage(bytes: Uint8Array): Usage {
  const from = new Reader(bytes);
  const counters = readCounters(from);
  const shards: ShardSize[] = [];
  for (let left = from.count(SHARDS_MAX, SHARD_BYTES); left > 0; left--)
    shards.push({ shard: from.u16(), keys: from.u53(), bytes: from.u53() });
  return { counters, shards };
}
