import { applyConfigDelta, type ClusterConfig, readConfig, readConfigDelta } from '@flotilla/wire';
import type { Operation } from '../operations/operation.ts';

/**
 * The routing table: the latest config, overlaid with redirects from stores. A config may be older than a
 * redirect, so it never lowers a shard's epoch.
 */
export class Routes {
  config: ClusterConfig | undefined;
  /** The owning group of each shard; 0 if unassigned. */
  owner: Uint32Array = new Uint32Array(0);
  epoch: Uint32Array = new Uint32Array(0);
  /** Incremented on every change, after which queued operations may need rerouting. */
  version = 0;

  get shardCount(): number {
    return this.owner.length;
  }

  /** Applies an encoded config and returns whether it was newer. Throws `DecodeError` if it is invalid. */
  takeBytes(bytes: Uint8Array): boolean {
    return this.take(readConfig(bytes));
  }

  /** Applies a config delta. Returns `gap` if it is newer but not based on the cached config. */
  takeDelta(bytes: Uint8Array): 'taken' | 'old' | 'gap' {
    const delta = readConfigDelta(bytes);
    if (this.config === undefined) return 'gap';
    if (delta.number <= this.config.number) return 'old';
    const config = applyConfigDelta(this.config, delta);
    return config !== undefined && this.take(config) ? 'taken' : 'gap';
  }

  take(config: ClusterConfig): boolean {
    if (this.config !== undefined && config.number <= this.config.number) return false;
    if (this.owner.length !== config.shards.length) {
      this.owner = new Uint32Array(config.shards.length);
      this.epoch = new Uint32Array(config.shards.length);
    }
    this.config = config;
    this.version++;
    for (let shard = 0; shard < config.shards.length; shard++) {
      const record = config.shards[shard] as ClusterConfig['shards'][number];
      if (record.epoch < (this.epoch[shard] as number)) continue;
      this.owner[shard] = record.owner;
      this.epoch[shard] = record.epoch;
    }
    return true;
  }

  /** Applies a redirect and returns whether it was newer than the cached route. */
  patch(shard: number, gid: number, epoch: number): boolean {
    if (gid === 0 || shard >= this.owner.length || epoch <= (this.epoch[shard] as number)) return false;
    this.owner[shard] = gid;
    this.epoch[shard] = epoch;
    this.version++;
    return true;
  }

  /** Returns the group for an operation. A fallback ends as soon as the shard's epoch changes. */
  gidFor(operation: Operation): number {
    const { detour, shard } = operation;
    if (detour !== undefined) {
      if (this.epoch[shard] === detour.epoch - 1) return detour.gid;
      operation.detour = undefined;
    }
    return this.owner[shard] as number;
  }

  /** Returns the shard epoch to send with the operation. */
  epochFor(operation: Operation): number {
    return operation.detour?.epoch ?? (this.epoch[operation.shard] as number);
  }
}
