import { equalBytes, type VirtualTime, Writer, Xxh64 } from '@flotilla/base';
import {
  type ClusterConfig,
  defaultPolicy,
  encodeOtherShards,
  entryFormats,
  everyShard,
  limits,
  MovePhase,
  newGroupRecord,
  type Read,
  type ShardRecord,
  Status,
  shardOf,
  writeConfig,
  writeOk,
} from '@flotilla/wire';
import { groupDigest, namesWholeGroup } from '@flotilla/wire/internal/group-digest';
import { stampPage } from '@flotilla/wire/internal/scan-stamps';
import type { FakeNetwork } from './fake-network.ts';
import { FakeShard } from './fake-shard.ts';
import { FakeStore, type Seen, type SeenRead, type SeenWrite } from './fake-store.ts';

/**
 * A fake cluster with stores, group leaders, shard owners, records and session rows that deduplicate retries.
 * It records every frame, and tests can script each store frame by frame.
 */

function recordOf({ owner, epoch, move }: FakeShard): ShardRecord {
  const intent =
    move === undefined
      ? undefined
      : { moveId: move.moveId, target: move.target, phase: MovePhase.moving, paused: false, next: 0 };
  return { owner, epoch, intent, pinned: false };
}

export class FakeCluster {
  readonly time: VirtualTime;
  readonly network: FakeNetwork;
  readonly stores: Map<string, FakeStore> = new Map();
  readonly shards: FakeShard[];
  readonly leaders: Map<number, string> = new Map();
  readonly seen: Seen[] = [];
  /** Shard records that configs report instead of the actual state. */
  readonly configOverrides: Map<number, ShardRecord> = new Map();
  /** The stores that hold each group's replicas; by default, all stores. */
  readonly placements: Map<number, readonly string[]> = new Map();
  /** Removed groups, which are in no config and have no replicas. */
  readonly removedGroups: Set<number> = new Set();
  clusterId = 'fleet';
  configNumber = 1;
  format: number = entryFormats.max;
  sessions = 0;
  readonly hasher: Xxh64 = new Xxh64();

  constructor(
    time: VirtualTime,
    network: FakeNetwork,
    shardCount: number,
    storeIds: readonly string[],
    gids: number[],
  ) {
    this.time = time;
    this.network = network;
    this.shards = Array.from({ length: shardCount }, (_, shard) => {
      const made = new FakeShard();
      made.owner = gids[shard % gids.length] as number;
      return made;
    });
    for (const storeId of storeIds) new FakeStore(this, storeId).start();
    gids.forEach((gid, at) => {
      this.leaders.set(gid, storeIds[at % storeIds.length] as string);
    });
  }

  store(storeId: string): FakeStore {
    return this.stores.get(storeId) as FakeStore;
  }

  storesOf(gid: number): readonly string[] {
    return this.placements.get(gid) ?? [...this.stores.keys()];
  }

  /** Accepts the shard field of a request. */
  shard(number: number): FakeShard {
    return this.shards[number % limits.shardCountMax] as FakeShard;
  }

  /** Answers a merged scan from a temporary shard that holds the records of all those named. It confirms every stamp. */
  serveMerged(out: Writer, gid: number, read: Read): void {
    const all = Object.assign(new FakeShard(), { owner: gid, epoch: read.epoch });
    const listed = namesWholeGroup(read) ? this.#withList(gid, read) : read;
    const isServed =
      listed !== undefined &&
      everyShard(listed, (field, epoch) => {
        const shard = this.shard(field);
        for (const [name, record] of shard.records) all.records.set(name, record);
        return shard.gaps === 0 && shard.admit(new Writer(), gid, { shard: field, epoch });
      });
    if (!isServed) out.u8(Status.notMerged);
    else if (read.validation !== undefined) writeOk(out, 0);
    else all.serveRead(out, gid, read);
    if (isServed && read.wantsStamp === true) stampPage(out, { index: 1, expiresAt: 0 });
  }

  /** Replaces the digest of a read by the shards of the group, if it is theirs. */
  #withList(gid: number, read: Read): Read | undefined {
    const owned = this.shards.flatMap(({ owner, epoch, splits }, shard) =>
      owner === gid ? [{ shard, depth: splits.length, epoch }] : [],
    );
    const digest = groupDigest(encodeOtherShards(owned), this.hasher);
    if (!equalBytes(digest, read.otherShards as Uint8Array)) return undefined;
    return { ...read, otherShards: encodeOtherShards(owned.slice(1)) };
  }

  /** Splits every shard. Clients learn of it from replies, or from the next config that is pushed. */
  double(): void {
    const count = this.shards.length;
    const halves = this.shards.map((shard) =>
      shard.split((key) => shardOf(key, 2 * count, this.hasher) >= count),
    );
    this.shards.push(...halves);
  }

  shardOfKey(key: string): number {
    return shardOf(new TextEncoder().encode(key), this.shards.length, this.hasher);
  }

  /** Returns a key that hashes to the shard. */
  keyIn(shard: number, salt = 'k'): string {
    for (let at = 0; ; at++) if (this.shardOfKey(`${salt}${at}`) === shard) return `${salt}${at}`;
  }

  get writes(): SeenWrite[] {
    return this.seen.filter((seen) => seen.kind === 'write');
  }

  get reads(): SeenRead[] {
    return this.seen.filter((seen) => seen.kind === 'read');
  }

  config(): ClusterConfig {
    const replicasOf = (gid: number) =>
      this.storesOf(gid).map((storeId, at) => ({ raftId: at + 1, storeId, storeIncarnation: 'i' }));
    const depth = this.shard(0).splits.length;
    const gids = [...this.leaders.keys()]
      .filter((gid) => !this.removedGroups.has(gid))
      .sort((left, right) => left - right);
    return {
      number: this.configNumber,
      cause: 'test',
      author: 'test',
      atMs: 0,
      shards: this.shards.map((shard, at) => this.configOverrides.get(at) ?? recordOf(shard)),
      groups: gids.map((gid) => newGroupRecord(gid, 1, replicasOf(gid))),
      controller: newGroupRecord(0, 0, replicasOf(0)),
      stores: [...this.stores.values()].map((store) => ({
        storeId: store.id,
        incarnation: 'i',
        address: store.address,
        addressVersion: 1,
        zone: '',
        draining: false,
      })),
      policy: defaultPolicy,
      format: this.format,
      ...(depth === 0 ? {} : { depth }),
    };
  }

  /** Makes later configs keep reporting the shard's current state. */
  freezeConfigOf(shard: number): void {
    this.configOverrides.set(shard, recordOf(this.shard(shard)));
  }

  /** Pushes a new config to every client. */
  pushConfig(): void {
    this.configNumber++;
    for (const store of this.stores.values()) store.pushConfig();
  }

  configBytes(config: ClusterConfig = this.config()): Uint8Array {
    const out = new Writer();
    writeConfig(out, config);
    return out.finish();
  }
}
