import { DecodeError } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import {
  applyConfigDelta,
  type ClusterConfig,
  initialShardCount,
  limits,
  readConfig,
  readConfigDelta,
} from '@flotilla/wire';
import {
  coveringShards,
  isInExtent,
  locate,
  type ShardId,
  shardCountAt,
  upperHalf,
} from '@flotilla/wire/internal/shard-map';
import type { Operation } from '../operations/operation.ts';

export type { ShardId };

/**
 * The routing table: the latest config, overlaid with redirects and splits that stores report. A config may be older than a
 * redirect, so it never lowers a shard's epoch.
 */
export class Routes {
  config: ClusterConfig | undefined;
  /** The owning group of each shard; 0 if unassigned. */
  owner: Uint32Array = new Uint32Array(0);
  epoch: Uint32Array = new Uint32Array(0);
  /** Incremented on every change, after which queued operations may need rerouting. */
  version = 0;

  /** The count and the depth of the config. While the count doubles, some shards are deeper. */
  shardCount = 0;
  depth = 0;
  #initialCount = 0;
  #depths: Uint32Array = new Uint32Array(0);

  /** Whether the cached config has tiering. Tiering is never turned off, and implies that every store supports it. */
  get hasTiering(): boolean {
    return this.config?.extensions?.tiering !== undefined;
  }

  /** Sets the shard and the depth for a key. */
  locate(key: Uint8Array, hasher: Hasher, into: { shard: number; depth: number }): void {
    locate(this, this.#depths, key, hasher, into);
  }

  /** Every shard, or only that of `key`. */
  shards(hasher: Hasher, key?: Uint8Array): ShardId[] {
    if (key === undefined) return coveringShards(this.#initialCount, this.#depths);
    const id = { shard: 0, depth: 0 };
    this.locate(key, hasher, id);
    return [id];
  }

  holds({ shard, depth }: ShardId, key: Uint8Array, hasher: Hasher): boolean {
    return isInExtent(this.#initialCount, shard, depth, key, hasher);
  }

  depthOf(shard: number): number {
    return this.#depths[shard] ?? 0;
  }

  hasSplit({ shard, depth }: ShardId): boolean {
    return this.depthOf(shard) > depth;
  }

  /** The two halves of a shard. The first keeps its number. */
  children({ shard, depth }: ShardId): [ShardId, ShardId] {
    return [
      { shard, depth: depth + 1 },
      { shard: upperHalf(shard, shardCountAt(this.#initialCount, depth)), depth: depth + 1 },
    ];
  }

  /** Notes that a shard has split in this group. */
  split(parent: ShardId, gid: number, epoch: number): void {
    const count = shardCountAt(this.#initialCount, parent.depth + 1);
    if (count > limits.shardCountMax) throw new DecodeError('a shard has split beyond the limit');
    this.#grow(count);
    for (const { shard, depth } of this.children(parent)) {
      this.#depths[shard] = Math.max(this.#depths[shard] as number, depth);
      this.patch(shard, gid, epoch);
    }
  }

  #grow(count: number): void {
    const grown = (values: Uint32Array): Uint32Array => {
      const all = new Uint32Array(count);
      all.set(values);
      return all;
    };
    if (count <= this.owner.length) return;
    [this.owner, this.epoch, this.#depths] = [grown(this.owner), grown(this.epoch), grown(this.#depths)];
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
    this.#grow(config.shards.length);
    this.shardCount = config.shards.length;
    this.depth = config.depth ?? 0;
    this.#initialCount = initialShardCount(config);
    this.config = config;
    this.version++;
    for (let shard = 0; shard < config.shards.length; shard++) {
      const record = config.shards[shard] as ClusterConfig['shards'][number];
      this.#depths[shard] = Math.max(this.#depths[shard] as number, this.depth);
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
    const { fallback, shard } = operation;
    if (fallback !== undefined) {
      if (this.epoch[shard] === fallback.epoch - 1) return fallback.gid;
      operation.fallback = undefined;
    }
    return this.owner[shard] as number;
  }

  /** Returns the shard epoch to send with the operation. */
  epochFor(operation: Operation): number {
    return operation.fallback?.epoch ?? (this.epoch[operation.shard] as number);
  }
}
