import { readFileSync } from 'node:fs';
import type {
  AtomicRequest,
  AuthAdmin,
  BackupInfo,
  BackupOptions,
  ChangeResult,
  ClusterConfig,
  ClusterPolicy,
  ClusterStatus,
  CompactOptions,
  CompactResult,
  ConfigSummary,
  ConnectOptions,
  Db,
  DoubleShardsOptions,
  Election,
  Identity,
  KeyPlace,
  KeySample,
  Lease,
  LeaseOptions,
  LoadHistory,
  MembersResult,
  MoveName,
  MoveProgress,
  PlacementPolicy,
  PlacementScope,
  ReplicaTransitions,
  RestoreOptions,
  RestoreResult,
  Tx,
  UpgradeStatus,
  VerifyOptions,
  VerifyReport,
  Watch,
  WatchOptions,
} from '@flotilla/client';
import { readTokens } from './auth/token-files.ts';
import { CommandFailure } from './failure.ts';
import type { Access, ReadOptions } from './globals.ts';
import type { RecordLike } from './text/bytes.ts';

/** A byte-oriented wrapper around the client, which is imported only when a command connects. */

export interface WriteConditions {
  readonly ifAbsent?: true;
  readonly ifPresent?: true;
  readonly ifVersion?: number;
  readonly ifValue?: Uint8Array;
  /** Milliseconds. */
  readonly ttl?: number;
  readonly keepTtl?: true;
}

export type PolicyChange = Partial<ClusterPolicy>;

export interface ScanOptions {
  readonly prefix: Uint8Array;
  readonly limit?: number;
  readonly reverse?: boolean;
  readonly after?: Uint8Array;
  readonly withTtl?: boolean;
}

export function checkPostQuantum({ tlsCa, tlsPostQuantum }: Access): void {
  if (tlsPostQuantum === 'require' && tlsCa === undefined)
    throw new CommandFailure('--tls-post-quantum require needs TLS: set --tls-ca');
}

export function readCredentials(access: Access): Partial<ConnectOptions> {
  checkPostQuantum(access);
  const { tlsCa, tlsCert, tlsKey, tlsPostQuantum: postQuantum, tokenFile } = access;
  const cert = tlsCert === undefined ? {} : { cert: readFileSync(tlsCert) };
  const key = tlsKey === undefined ? {} : { key: readFileSync(tlsKey) };
  const tls = tlsCa === undefined ? {} : { tls: { ca: readFileSync(tlsCa), ...cert, ...key, postQuantum } };
  return tokenFile === undefined ? tls : { ...tls, token: readTokens(tokenFile)[0] as string };
}

export class Database {
  readonly #db: Db;

  private constructor(db: Db) {
    this.#db = db;
  }

  /** Omit `access` for a loopback cluster without authentication. */
  static async open(
    endpoints: readonly string[],
    timeoutMs: number,
    access?: Access,
    region?: string,
  ): Promise<Database> {
    const { connect } = await import('@flotilla/client');
    const credentials = access === undefined ? {} : readCredentials(access);
    return new Database(
      await connect({ endpoints, region, timeoutMs, connectTimeoutMs: timeoutMs, ...credentials }),
    );
  }

  /** Whether a store of this cluster accepts a connection at the address. */
  static async answers(
    address: string,
    clusterId: string,
    timeoutMs: number,
    access?: Access,
  ): Promise<boolean> {
    const { connect } = await import('@flotilla/client');
    const credentials = access === undefined ? {} : readCredentials(access);
    const options = { endpoints: [address], clusterId, connectTimeoutMs: timeoutMs, ...credentials };
    const db = await connect(options).catch(() => undefined);
    await db?.close();
    return db !== undefined;
  }

  put(
    key: Uint8Array,
    value: Uint8Array,
    conditions?: WriteConditions,
  ): Promise<{ readonly version: number }> {
    return this.#db.put(key, value, conditions);
  }

  append(
    key: Uint8Array,
    value: Uint8Array,
    conditions?: WriteConditions,
  ): Promise<{ readonly version: number }> {
    return this.#db.append(key, value, conditions);
  }

  delete(key: Uint8Array, conditions?: WriteConditions): Promise<{ readonly version: number }> {
    return this.#db.delete(key, conditions);
  }

  /** Returns the sum as a decimal string, since it may exceed the safe integer range. */
  async increment(
    key: Uint8Array,
    amount: bigint,
  ): Promise<{ readonly sum: string; readonly version: number }> {
    const { text, version } = await this.#db.increment(key, amount);
    return { sum: text, version };
  }

  async get(key: Uint8Array, read?: ReadOptions): Promise<RecordLike | undefined> {
    const found = await this.#db.get(key, read);
    if (found === undefined) return undefined;
    const { keyBytes, value, version, createVersion } = found;
    return { key: keyBytes, value, version, createVersion };
  }

  async *scan(choice: ScanOptions, read?: ReadOptions): AsyncGenerator<RecordLike> {
    for await (const { keyBytes, value, version, createVersion, ttl } of this.#db.scan({
      ...choice,
      ...read,
    })) {
      yield { key: keyBytes, value, version, createVersion, ttl };
    }
  }

  async *keys(choice: ScanOptions, read?: ReadOptions): AsyncGenerator<Uint8Array> {
    for await (const { keyBytes } of this.#db.keys({ ...choice, ...read })) yield keyBytes;
  }

  count(prefix: Uint8Array, read?: ReadOptions): Promise<number> {
    return this.#db.count({ prefix, ...read });
  }

  ttl(key: Uint8Array, read?: ReadOptions): Promise<number | undefined> {
    return this.#db.ttl(key, read);
  }

  /** An infinite TTL removes the expiry. Returns false if the key is absent. */
  expire(key: Uint8Array, ttl: number): Promise<boolean> {
    return Number.isFinite(ttl) ? this.#db.expire(key, ttl) : this.#db.persist(key);
  }

  /** Deletes all keys with the prefix. Writes to every shard, even if no key matches. */
  async deletePrefix(prefix: Uint8Array): Promise<number> {
    const { deleted } = await this.#db.deleteRange({ prefix });
    return deleted;
  }

  watch(options: WatchOptions): Watch {
    return this.#db.watch(options);
  }

  transaction<T>(body: (tx: Tx) => Promise<T>): Promise<T> {
    return this.#db.transaction(body);
  }

  atomic(request: AtomicRequest): Promise<void> {
    return this.#db.atomic(request);
  }

  lock(name: Uint8Array, options: LeaseOptions): Promise<Lease> {
    return this.#db.lock(name, options);
  }

  election(name: Uint8Array): Election {
    return this.#db.election(name);
  }

  /** Here and below, `plan` requests a dry run. */
  join(groups: Readonly<Record<number, readonly string[]>>, plan = false): Promise<ChangeResult> {
    return this.#db.admin.join(groups, { plan });
  }

  leave(gids: readonly number[], plan = false): Promise<ChangeResult> {
    return this.#db.admin.leave(gids, { plan });
  }

  move(shard: number, gid: number, plan = false): Promise<ChangeResult> {
    return this.#db.admin.move(shard, gid, { plan });
  }

  rebalance(plan = false): Promise<ChangeResult> {
    return this.#db.admin.rebalance({ plan });
  }

  doubleShards(options: DoubleShardsOptions): Promise<ChangeResult> {
    return this.#db.admin.doubleShards(options);
  }

  sampleKeys(shard: number): Promise<KeySample> {
    return this.#db.admin.sampleKeys(shard);
  }

  pause(move: MoveName): Promise<ChangeResult> {
    return this.#db.admin.pause(move);
  }

  resume(move: MoveName): Promise<ChangeResult> {
    return this.#db.admin.resume(move);
  }

  cancel(move: MoveName): Promise<ChangeResult> {
    return this.#db.admin.cancel(move);
  }

  policy(change: PolicyChange): Promise<ChangeResult> {
    return this.#db.admin.policy(change);
  }

  replace(
    gid: number,
    places: { readonly from: string; readonly to: string },
    plan: boolean,
  ): Promise<MembersResult> {
    return this.#db.admin.replace(gid, places, { plan });
  }

  setLearners(gid: number, stores: readonly string[], plan: boolean): Promise<ChangeResult> {
    return this.#db.admin.setLearners(gid, stores, { plan });
  }

  setReplicas(gid: number, stores: readonly string[], plan: boolean): Promise<ChangeResult> {
    return this.#db.admin.setReplicas(gid, stores, { plan });
  }

  setPlacement(
    scope: PlacementScope,
    policy: PlacementPolicy | undefined,
    plan: boolean,
  ): Promise<ChangeResult> {
    return this.#db.admin.setPlacement(scope, policy, { plan });
  }

  cancelReplace(gid: number): Promise<MembersResult> {
    return this.#db.admin.cancelReplace(gid);
  }

  drain(store: string, plan: boolean): Promise<MembersResult> {
    return this.#db.admin.drain(store, { plan });
  }

  undrain(store: string): Promise<MembersResult> {
    return this.#db.admin.undrain(store);
  }

  forget(store: string): Promise<ChangeResult> {
    return this.#db.admin.forget(store);
  }

  /** Lists active moves and, with `all`, recently finished ones. */
  moves(all: boolean, signal?: AbortSignal): Promise<readonly MoveProgress[]> {
    return this.#db.admin.moves({ all, ...(signal === undefined ? {} : { signal }) });
  }

  transferLeader(gid: number, store: string): Promise<{ readonly leader: string }> {
    return this.#db.admin.transferLeader(gid, store);
  }

  config(number?: number): Promise<ClusterConfig> {
    return this.#db.admin.config(number);
  }

  /** Yields config summaries in order, starting at `first`. */
  async *configs(first = 0): AsyncGenerator<ConfigSummary> {
    for (let from = first; ; ) {
      const { configs, more } = await this.#db.admin.configs(from);
      yield* configs;
      const last = configs.at(-1);
      if (!more || last === undefined) return;
      from = last.number + 1;
    }
  }

  status(signal?: AbortSignal): Promise<ClusterStatus> {
    return this.#db.admin.status(signal === undefined ? {} : { signal });
  }

  /** Returns the recent Raft role changes of the store's replicas. */
  transitions(store: string): Promise<readonly ReplicaTransitions[]> {
    return this.#db.admin.transitions(store);
  }

  loadHistory(store: string): Promise<LoadHistory> {
    return this.#db.admin.loadHistory(store);
  }

  get auth(): AuthAdmin {
    return this.#db.admin.auth;
  }

  whoami(): Promise<Identity> {
    return this.#db.whoami();
  }

  upgradeStatus(): Promise<UpgradeStatus> {
    return this.#db.admin.upgradeStatus();
  }

  finalizeUpgrade(): Promise<ChangeResult> {
    return this.#db.admin.finalizeUpgrade();
  }

  compact(store: string, options: CompactOptions): Promise<CompactResult> {
    return this.#db.admin.compact(store, options);
  }

  backup(options: BackupOptions): Promise<BackupInfo> {
    return this.#db.admin.backup(options);
  }

  verify(options: VerifyOptions): Promise<VerifyReport> {
    return this.#db.admin.verify(options);
  }

  restore(options: RestoreOptions): Promise<RestoreResult> {
    return this.#db.admin.restore(options);
  }

  where(key: Uint8Array): Promise<KeyPlace> {
    return this.#db.admin.where(key);
  }

  close(): Promise<void> {
    return this.#db.close();
  }
}
