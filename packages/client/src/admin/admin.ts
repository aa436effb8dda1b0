import type { PlacementPolicy, PlacementScope } from '@flotilla/base';
import {
  type AdminMethod,
  type AdminParams,
  type AdminResults,
  type ChangeResult,
  type ClusterConfig,
  type ClusterPolicy,
  CONFIG_SUMMARIES_MAX,
  type ColdCheck,
  type ConfigSummary,
  type ContendedKey,
  type DiskUse,
  decodeLoadHistory,
  type KeySample,
  type LoadHistory,
  limits,
  type MembersResult,
  type MoveProgress,
  type PlacedPrefixes,
  type ReplicaTransitions,
  readConfig,
  type ShardInfo,
  type StatusPage,
  type TagLoad,
  type TierStatus,
  type UpgradeStatus,
} from '@flotilla/wire';
import { decodeShardList } from '@flotilla/wire/internal/shard-list';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import type { QueueList } from '@flotilla/wire/internal/work-queues';
import { adminCall } from '../calls/admin-call.ts';
import { clusterStatus } from '../calls/status.ts';
import type { ClientCore } from '../core/index.ts';
import { InvalidArgumentError, ProtocolError } from '../errors.ts';
import { checkOptions, limitArguments, listedOptions, typeName } from '../options/check.ts';
import type { CallOptions } from '../promise-operations.ts';
import { type Bytes, keyOf, textOf, wholeNumber } from '../values.ts';
import { AuthAdmin } from './auth/auth-admin.ts';
import type { BackupInfo } from './backup/backup-info.ts';
import { type BackupCluster, type BackupOptions, createBackup } from './backup/create-backup.ts';
import { openCut } from './backup/cut.ts';
import { openBackup } from './backup/open-backup.ts';
import { Archiver } from './backup/points/archiver.ts';
import type { FollowOptions } from './backup/points/follow-options.ts';
import { stopJournals } from './backup/points/journal-calls.ts';
import type { RestoreSource } from './backup/ports.ts';
import { type RestoreResult, restoreCluster } from './backup/restore-cluster.ts';
import { type CompactOptions, type CompactResult, followCompaction } from './compact.ts';
import { type EvidenceReport, evidenceReport } from './evidence.ts';
import {
  backupRules,
  compactRules,
  type DoubleShardsOptions,
  doubleShardsRules,
  followRules,
  type MovesOptions,
  moveNameRules,
  movesRules,
  type PlanOptions,
  placesRules,
  policyRules,
  type RestoreOptions,
  restoreRules,
  splitRules,
  spreadRules,
  verifyRules,
} from './options.ts';
import { raiseVersions } from './raise-versions.ts';
import { type DrainOptions, Drains } from './scale/drain.ts';
import { runScale, type ScaleOptions } from './scale/run.ts';
import type { ScalePlan } from './scale/steps.ts';
import { placePrefix } from './splits/place-prefix.ts';
import {
  cancelOpenSplit,
  runSplits,
  type SplitOptions,
  type SplitResult,
  type SpreadOptions,
} from './splits/run-splits.ts';
import { boundaryGoal, spreadGoal } from './splits/split-goals.ts';
import { withFence } from './standby/fence.ts';
import { forNewestStore } from './upgrade-status.ts';
import { type VerifyOptions, type VerifyReport, verifyGroups } from './verify.ts';

/** Bounds pagination; far above the number of open and recent moves of any cluster. */
const MOVES_MAX = 16 * limits.shardCountMax;

/**
 * The result of `status`.
 *
 * @interface
 */
export type ClusterStatus = Omit<StatusPage, 'next'>;

/** Selects all open moves with this ID (the config that started them), or only the move of `shard`. */
export type MoveName = number | { readonly moveId: number; readonly shard: number };

/** The current location of a key. */
export interface KeyPlace {
  readonly key: string;
  readonly shard: number;
  /** 0 while no group owns the shard. */
  readonly gid: number;
  readonly epoch: number;
  /** Empty while no leader is known. */
  readonly leader: string;
  readonly replicas: readonly { readonly storeId: string; readonly address: string }[];
  readonly configNumber: number;
}

/** Inspects and changes the cluster. It is available as `db.admin`. A `gid` is the ID of a group. */
export class Admin {
  /** Manages users and roles. */
  readonly auth: AuthAdmin;
  readonly #core: ClientCore;

  constructor(core: ClientCore) {
    this.#core = core;
    this.auth = new AuthAdmin(core);
  }

  /**
   * For the commands of a standby.
   * @internal
   */
  get core(): ClientCore {
    return this.#core;
  }

  /**
   * Spreads data and leaders evenly over the stores, and resolves with the steps that it took. It first doubles hashed shards if new
   * groups would have too few. It waits while a store that it
   * needs is down, or another call is running. After an abort, the started steps finish, and another call continues. Rejects with a `RefusedError` if the
   * stores are too few, too small or in the wrong failure domains.
   */
  scale(options: ScaleOptions = {}): Promise<ScalePlan> {
    return runScale(this.#core, (call) => this.#observe(call), this, options);
  }

  /** Creates groups on the given stores: `join({ 3: ['s1', 's2', 's3'] })`. Idempotent. Unlike {@link scale}, it never doubles the shards. */
  join(
    groups: Readonly<Record<number, readonly string[]>>,
    options: PlanOptions = {},
  ): Promise<ChangeResult> {
    const isValid =
      typeName(groups) === 'an object' && Object.values(groups).every((stores) => typeof stores === 'object');
    if (!isValid)
      return rejectInvalid("join needs a list of stores for each group: use join({ 3: ['s1', 's2', 's3'] })");
    const list = Object.entries(groups).map(([gid, stores]) => ({ gid: Number(gid), stores: [...stores] }));
    for (const { gid, stores } of list) {
      if (!Number.isSafeInteger(gid) || gid < 1)
        return rejectInvalid(`a group id must be a positive integer, not ${gid}`);
      if (stores.length === 0) return rejectInvalid(`group ${gid} needs at least one store`);
    }
    if (list.length === 0) return rejectInvalid('join needs at least one group');
    return this.#call('join', { ...this.#plannedChange(options), groups: list }, options);
  }

  /** Removes groups; their shards move to the remaining groups. */
  leave(gids: number | readonly number[], options: PlanOptions = {}): Promise<ChangeResult> {
    if (typeof gids === 'string') return rejectInvalid('a group id must be a number, not a string');
    const list = typeof gids === 'number' ? [gids] : [...gids];
    if (list.length === 0) return rejectInvalid('leave needs at least one group');
    return this.#call('leave', { ...this.#plannedChange(options), gids: list }, options);
  }

  /** Moves one shard to a group and pins it. Balancing leaves it there until {@link unpin}, or the next join or leave. */
  move(shard: number, gid: number, options: PlanOptions = {}): Promise<ChangeResult> {
    return this.#call('move', { ...this.#plannedChange(options), shard, gid }, options);
  }

  /** Removes the pin that {@link move} has set on a shard, or all pins. It starts no move, but balancing may then move the shards. */
  unpin(shard: number | 'all', options: CallOptions = {}): Promise<ChangeResult> {
    return this.#call('unpin', { requestId: this.#core.requestId(), shard }, options);
  }

  /** Balances the groups by size and load. */
  rebalance(options: PlanOptions = {}): Promise<ChangeResult> {
    return this.#call('rebalance', { ...this.#plannedChange(options), byWeight: true }, options);
  }

  /**
   * Splits every shard in two while the cluster serves. This cannot be undone. Resolves when the doubling has started; it
   * is complete when {@link status} shows the new shard count.
   */
  async doubleShards(options: DoubleShardsOptions): Promise<ChangeResult> {
    checkOptions('admin.doubleShards', options, doubleShardsRules);
    const { from, ...call } = options;
    const params = {
      ...this.#plannedChange(call),
      from: wholeNumber(from, 'from', 1),
      force: true,
    };
    return this.#call('doubleShards', params, call);
  }

  /**
   * Makes `key` the start of a range, in a cluster with the range layout. This cannot be undone, and every client can see the
   * key. It waits for other splits and for a move of the shard, and resolves when the split is complete. It is safe to repeat.
   * After an abort, the open split continues.
   */
  async splitAt(key: Bytes, options: SplitOptions = {}): Promise<SplitResult> {
    checkOptions('admin.splitAt', options, splitRules);
    return runSplits(this.#core, boundaryGoal(keyOf(key), this.#core.ports.hasher), options);
  }

  /**
   * Divides the keys under a prefix among several shards by hash, so that ascending keys do not all go to one shard. If the
   * prefix already has several ranges, only the first and the last are hashed. Otherwise it behaves like {@link splitAt}.
   */
  async spread(prefix: Bytes, options: SpreadOptions): Promise<SplitResult> {
    checkOptions('admin.spread', options, spreadRules);
    const { shards, ...others } = { ...options };
    return runSplits(this.#core, spreadGoal(keyOf(prefix), shards, this.#core.ports.hasher), others);
  }

  /**
   * Requests the cancellation of the open split of a range, which may be too late. A running `splitAt` or `spread` then rejects
   * with the reason `split-cancelled`, unless it is complete. The policy `autoSplit` can start the split again.
   */
  cancelSplit(options: CallOptions = {}): Promise<ChangeResult> {
    return cancelOpenSplit(this.#core, options);
  }

  /** Samples the keys of a shard's requests at its leader for a second. Needs the admin role, because it returns keys. */
  sampleKeys(shard: number, options: CallOptions = {}): Promise<KeySample> {
    return this.#call('sampleKeys', { shard }, options);
  }

  /** Returns the keys for which transactions waited most in about the last minute, among those that the user may read. */
  async contendedKeys(options: CallOptions = {}): Promise<readonly ContendedKey[]> {
    return (await this.#call('contention', {}, options)).keys;
  }

  /** Samples the requests of all stores for a second, and returns the busiest hash tags. Only keys that the user may read count. */
  tagLoad(options: CallOptions = {}): Promise<TagLoad> {
    return this.#call('tagLoad', {}, options);
  }

  /** Returns what uses the space in the data directories of all stores. */
  diskUse(options: CallOptions = {}): Promise<DiskUse> {
    return this.#call('diskUse', {}, options);
  }

  /**
   * Lists the work queues that the user may read, with bounded counts of their jobs. The role `monitor` also receives the others,
   * without their names.
   */
  queues(options: CallOptions = {}): Promise<QueueList> {
    return this.#call('listQueues', {}, options);
  }

  /** Returns the proofs and suspicions against stores, and the fingerprints of their keys. It verifies each proof. */
  async evidence(options: CallOptions = {}): Promise<EvidenceReport> {
    // In this order, a proof that is recorded meanwhile is in at least one of the two.
    const findings = await this.#call('evidence', {}, options);
    return evidenceReport(await this.config(undefined, options), findings);
  }

  /** Pauses moves until `resume`; the source keeps serving. A move whose shard is frozen continues. */
  async pause(move: MoveName, options: CallOptions = {}): Promise<ChangeResult> {
    return this.#call('pause', this.#moveParams(move), options);
  }

  /** Resumes paused moves. */
  async resume(move: MoveName, options: CallOptions = {}): Promise<ChangeResult> {
    return this.#call('resume', this.#moveParams(move), options);
  }

  /** Cancels moves, leaving the shards at their source. A move whose shard is frozen still completes. */
  async cancel(move: MoveName, options: CallOptions = {}): Promise<ChangeResult> {
    return this.#call('cancel', this.#moveParams(move), options);
  }

  /** Updates the policy. Omitted fields keep their values. */
  async policy(change: Partial<ClusterPolicy>, options: CallOptions = {}): Promise<ChangeResult> {
    checkOptions('admin.policy', change, policyRules);
    const params = { requestId: this.#core.requestId(), ...listedOptions(change, policyRules) };
    return this.#call('policy', params, options);
  }

  /**
   * Adds a replica on the store `to` and, once it has caught up, removes the one on `from`. The group stays
   * available. Resolves when the replacement is scheduled. `gid` 0 is the controller group.
   */
  async replace(
    gid: number,
    places: { readonly from: string; readonly to: string },
    options: PlanOptions = {},
  ): Promise<MembersResult> {
    checkOptions('admin.replace', places, placesRules);
    const { from, to } = places;
    return this.#call('replace', { ...this.#plannedChange(options), gid, from, to }, options);
  }

  /**
   * Sets the stores of a group's voters, one replica at a time, while the group stays available. Resolves when the change
   * is scheduled; it is complete when the config lists these stores. `gid` 0 is the controller group.
   */
  setReplicas(gid: number, stores: readonly string[], options: PlanOptions = {}): Promise<ChangeResult> {
    return this.#call('setReplicas', { ...this.#plannedChange(options), gid, stores }, options);
  }

  /**
   * Sets the stores of a data group's read replicas, which serve `follower` and `stale` reads and never vote. An empty
   * list removes them all. Resolves when the config lists them; `status` shows their progress.
   */
  setLearners(gid: number, stores: readonly string[], options: PlanOptions = {}): Promise<ChangeResult> {
    return this.#call('setLearners', { ...this.#plannedChange(options), gid, stores }, options);
  }

  /**
   * Replaces the placement policy of a group, which need not exist yet, or the default policy. `undefined` removes it.
   * Leaders and later membership changes obey the policy; use `setReplicas` to move the replicas that violate it.
   */
  setPlacement(
    scope: PlacementScope,
    policy: PlacementPolicy | undefined,
    options: PlanOptions = {},
  ): Promise<ChangeResult> {
    return this.#call('setPlacement', { ...this.#plannedChange(options), scope, policy }, options);
  }

  /**
   * Keeps the keys, locks and elections under a prefix in some regions. The message warns if locks and elections are left out.
   * In the hash layout, the prefix must contain a hash tag. In the range layout,
   * shards first split at its bounds, and a plan that needs splits has only a message. `undefined` removes the rule. It needs a
   * group whose own policy has exactly these regions. The option `group` creates it, without giving it other shards.
   * Resolves when the moves have started; see `placedPrefixes`.
   */
  placePrefix(
    prefix: string,
    regions: readonly string[] | undefined,
    options: PlanOptions &
      SplitOptions & {
        readonly group?: { readonly gid: number; readonly stores: readonly string[] } | undefined;
      } = {},
  ): Promise<ChangeResult> {
    const { group, ...others } = options;
    const params = { ...this.#plannedChange(others), prefix, regions, group };
    return placePrefix(this.#core, params, others);
  }

  /** Lists the rules of `placePrefix`, and asks the stores whether a copy is left outside a rule's regions. */
  placedPrefixes(options: CallOptions = {}): Promise<PlacedPrefixes> {
    return this.#call('placedPrefixes', {}, options);
  }

  /** Sets the destination of cold values: `s3://BUCKET[/PATH]`, or a directory that all stores share. It can be changed once nothing refers to it. */
  tierInit(destination: string, options: PlanOptions = {}): Promise<ChangeResult> {
    return this.#call('tierInit', { ...this.#plannedChange(options), destination }, options);
  }

  /** Offloads the values under `prefix` that have not been written for `afterMs`. The rule with the longest prefix applies. */
  tierSet(prefix: string, afterMs: number, options: PlanOptions = {}): Promise<ChangeResult> {
    return this.#call('tierSet', { ...this.#plannedChange(options), prefix, afterMs }, options);
  }

  /** Removes the rule for `prefix`. Cold values stay cold. */
  tierUnset(prefix: string, options: PlanOptions = {}): Promise<ChangeResult> {
    return this.#call('tierUnset', { ...this.#plannedChange(options), prefix }, options);
  }

  /** Replaces the rules under `prefix` by one that keeps values local, and starts a pass that brings the cold ones back. */
  tierRecall(prefix: string, options: PlanOptions = {}): Promise<ChangeResult> {
    return this.#call('tierRecall', { ...this.#plannedChange(options), prefix }, options);
  }

  /** Starts a pass. A group has finished it once its `finishedRun` in `tierStatus` reaches the result's `configNumber`. */
  tierRun(options: PlanOptions = {}): Promise<ChangeResult> {
    return this.#call('tierRun', this.#plannedChange(options), options);
  }

  /** Lets a recovered, restored or copied cluster upload and delete objects, and starts a pass. Other copies lose their cold values. */
  tierTakeOver(options: PlanOptions = {}): Promise<ChangeResult> {
    return this.#call('tierTakeOver', this.#plannedChange(options), options);
  }

  /** Returns the tiering rules, the local and cold bytes of each group, and the result of the last collection. */
  tierStatus(options: CallOptions = {}): Promise<TierStatus> {
    return this.#call('tierStatus', {}, options);
  }

  /** Fetches and verifies one slice of a shard's cold values. While `more` is set, call it again with `next` as the cursor. */
  verifyCold(
    shard: number,
    cursor: Uint8Array = new Uint8Array(0),
    options: CallOptions = {},
  ): Promise<ColdCheck> {
    return this.#call('verifyCold', { shard, cursor }, options);
  }

  /** Cancels a replacement, unless the new replica is already a voter, and the remaining steps of `setReplicas`. */
  cancelReplace(gid: number, options: CallOptions = {}): Promise<MembersResult> {
    return this.#call('cancelReplace', { requestId: this.#core.requestId(), gid }, options);
  }

  /**
   * Moves all replicas off a store or a node, and places no new ones there. A name that is both means the store, and
   * `node:NAME` always means the node. Resolves when the replacements are scheduled.
   */
  drain(store: string, options: DrainOptions = {}): Promise<MembersResult> {
    return this.#drains().start(store, options);
  }

  /** Returns the replacements that draining all these stores or nodes would start, and changes nothing. */
  planDrain(stores: readonly string[], options: CallOptions = {}): Promise<MembersResult> {
    return this.#drains().preview(stores, options);
  }

  /** Stops draining a store or a node. It keeps its remaining replicas. */
  undrain(store: string, options: CallOptions = {}): Promise<MembersResult> {
    return this.#drains().undo(store, options);
  }

  /** Removes a permanently stopped store without replicas from the config. Idempotent. */
  forget(store: string, options: CallOptions = {}): Promise<ChangeResult> {
    return this.#call('forget', { requestId: this.#core.requestId(), store }, options);
  }

  /** Lists open moves, sorted by move ID and shard. */
  async moves(options: MovesOptions = {}): Promise<readonly MoveProgress[]> {
    checkOptions('admin.moves', options, movesRules);
    const { all, ...call } = options;
    // A move that finishes between two pages may appear on both.
    const found = new Map<string, MoveProgress>();
    for (let after = ''; ;) {
      const page = await this.#call('moves', { all: all === true, after }, call);
      for (const move of page.moves) found.set(`${move.moveId}/${move.shard}`, move);
      if (page.next === '') break;
      if (page.next === after || found.size > MOVES_MAX)
        throw new ProtocolError('move pagination did not terminate: upgrade the stores');
      after = page.next;
    }
    return [...found.values()].sort((left, right) => left.moveId - right.moveId || left.shard - right.shard);
  }

  /** Transfers a group's leadership to the replica on `store`. Returns the resulting leader. */
  transferLeader(
    gid: number,
    store: string,
    options: CallOptions = {},
  ): Promise<{ readonly leader: string }> {
    return this.#call('transferLeader', { requestId: this.#core.requestId(), gid, store }, options);
  }

  /** Returns the config with the given number, or the latest. */
  config(number?: number, options: CallOptions = {}): Promise<ClusterConfig> {
    return this.#call('config', { number }, options).then(({ config }) => readConfig(config));
  }

  /** Lists the change that produced each config, oldest first, starting at `from`. */
  configs(from = 0, limit: number = CONFIG_SUMMARIES_MAX, options: CallOptions = {}): Promise<ConfigPage> {
    const pageSize = Math.min(wholeNumber(limit, 'limit', 1), CONFIG_SUMMARIES_MAX);
    return this.#call('configs', { from, limit: pageSize }, options);
  }

  /** Returns the current status of the cluster, including its problems. */
  status(options: CallOptions = {}): Promise<ClusterStatus> {
    return clusterStatus(this.#core, options);
  }

  /** Lists the shards that can hold keys, in key order, with their size and load. */
  shards(options: CallOptions = {}): Promise<readonly ShardInfo[]> {
    return this.#call('shards', {}, options).then(({ list }) => decodeShardList(list));
  }

  /** Lists the recent Raft role transitions of a store's replicas. Rejects if the store does not respond. */
  async transitions(store: string, options: CallOptions = {}): Promise<readonly ReplicaTransitions[]> {
    const found: ReplicaTransitions[] = [];
    for (let after = ''; ;) {
      const page = await this.#call('transitions', { store, after }, options);
      found.push(...page.replicas);
      if (page.next === '') return found;
      if (page.next === after || found.length > limits.groupsMax + 1)
        throw new ProtocolError('replica pagination did not terminate: upgrade the stores');
      after = page.next;
    }
  }

  /** Returns a store's hourly load and size for up to four weeks. Rejects if the store does not respond. */
  loadHistory(store: string, options: CallOptions = {}): Promise<LoadHistory> {
    return this.#call('loadHistory', { store }, options).then(({ history }) => decodeLoadHistory(history));
  }

  /** The state of a rolling upgrade. Rejects with `UnsupportedError` if no reachable store supports the request. */
  upgradeStatus(options: CallOptions = {}): Promise<UpgradeStatus> {
    return this.#call('upgradeStatus', {}, options).then(forNewestStore);
  }

  /**
   * Switches the cluster to the newest format, which ends rollback. It is safe to repeat. It resolves when the
   * controller has committed the format; the groups follow by themselves, as {@link upgradeStatus} shows. Rejects with
   * a `RefusedError` of reason `upgrade-blocked` while a store is outdated or unreachable, or a move is open. A store
   * of an older version knows only its own formats and may report no change, so confirm the result with the status.
   */
  finalizeUpgrade(options: CallOptions = {}): Promise<ChangeResult> {
    return this.#call('finalizeUpgrade', {}, options);
  }

  /**
   * Checks every replica on disk and compares it with the others of its group. The timeout applies to each poll, not to
   * the whole run. After an abort the stores finish the checks that were requested.
   */
  async verify(options: VerifyOptions = {}): Promise<VerifyReport> {
    checkOptions('admin.verify', options, verifyRules);
    const { gid, onProgress, ...call } = options;
    const groups = (await this.status(call)).groups.filter((group) => gid === undefined || group.gid === gid);
    if (!groups.some(({ replicas }) => replicas.length > 0)) {
      return rejectInvalid(
        gid === undefined
          ? 'the cluster has no replicas yet'
          : `there is no group ${gid}: see flotilla config`,
      );
    }
    const run = this.#core.requestId();
    return verifyGroups(groups, (store) => this.#call('verify', { store, run, gid }, call), onProgress);
  }

  /**
   * Merges a store's tables while it serves, or follows the compaction that it is already running. The timeout
   * applies to each poll, not to the whole run. After an abort the store finishes the compaction. Rejects with a
   * `RefusedError` if the store is down or lacks disk space, or if another store is compacting.
   */
  async compact(store: string, options: CompactOptions = {}): Promise<CompactResult> {
    if (typeof store !== 'string') return rejectInvalid("compact needs the ID of a store: use compact('s1')");
    checkOptions('admin.compact', options, compactRules);
    const { onProgress, ...call } = options;
    const { configNumber: id } = await this.#call('compact', { store }, call);
    const poll = () => this.#call('compaction', { store, id }, call);
    return { store, ...(await followCompaction(poll, onProgress)) };
  }

  /**
   * Loads a backup into a new, empty cluster with the same layout. Reads and writes wait until it is complete.
   * Call it again to resume after a failure. Rejects with a `RefusedError` if the cluster is not a valid target.
   */
  async restore(options: RestoreOptions): Promise<RestoreResult> {
    checkOptions('admin.restore', options, restoreRules);
    return restoreCluster(this.#core, await sourceOf(options), options);
  }

  /** @internal */
  raiseVersions(highest: number, options: PlanOptions): Promise<void> {
    return raiseVersions(this.#core, highest, options);
  }

  /**
   * Copies the state of the cluster at one instant to a backup store, while the cluster serves requests. The backup is
   * complete and durable when the call resolves.
   */
  async backup(options: BackupOptions): Promise<BackupInfo> {
    checkOptions('admin.backup', options, backupRules);
    return createBackup(this.#backupCluster(options.signal), options);
  }

  /**
   * Archives the cluster continuously: takes full backups, and restore points between them. It continues the points in the
   * store if it can, retries after failures, and resolves when the signal fires. It rejects if a retry cannot help, as when
   * another call replaces it or the endpoints belong to another cluster.
   */
  async follow(options: FollowOptions): Promise<void> {
    checkOptions('admin.follow', options, followRules);
    return withFence(this.#core, options, (fenced) =>
      new Archiver(this.#core, (signal) => this.#backupCluster(signal), fenced).run(),
    );
  }

  /** Ends any `follow`, and makes the cluster discard the changes that it keeps for restore points. No backup is affected. */
  async unfollow(): Promise<void> {
    return stopJournals(this.#core);
  }

  #backupCluster(signal: AbortSignal | undefined): BackupCluster {
    const call = signal === undefined ? {} : { signal };
    const movingShards = async (): Promise<ReadonlySet<number>> => {
      const { shards, extensions } = await this.config(undefined, call);
      const splitting = extensions?.split?.shard;
      return new Set(
        shards.flatMap(({ intent }, shard) => (intent !== undefined || shard === splitting ? [shard] : [])),
      );
    };
    const shardCount = async (): Promise<number> => (await this.config(undefined, call)).shards.length;
    const authPolicy = async (): Promise<string | undefined> =>
      (await this.#call('authPolicy', {}, call)).policy;
    const core = this.#core;
    return {
      hasher: core.ports.hasher,
      openCut: () => openCut(core, call),
      movingShards,
      shardCount,
      authPolicy,
      prefixPlacements: async () => {
        const rules = (await this.config(undefined, call)).extensions?.prefixPlacements ?? [];
        // The files keep their released layout. Their splits show which rules cover locks (docs/internals/placement.md).
        return rules.map(({ prefix, regions }) => ({ prefix, regions }));
      },
    };
  }

  /** Returns the shard, group, leader and replicas of a key, from the latest config and status. */
  async where(key: Bytes, options: CallOptions = {}): Promise<KeyPlace> {
    const bytes = keyOf(key);
    const [config, status] = await Promise.all([this.config(undefined, options), this.status(options)]);
    if (config.shards.length === 0) throw new InvalidArgumentError('the cluster has no shards yet');
    const { shard } = shardMapOf(config).locate(bytes, this.#core.ports.hasher);
    const { owner = 0, epoch = 0 } = config.shards[shard] ?? {};
    const group = config.groups.find(({ gid }) => gid === owner);
    const addresses = new Map(config.stores.map(({ storeId, address }) => [storeId, address]));
    return {
      key: textOf(bytes),
      shard,
      gid: owner,
      epoch,
      leader: (group && status.groups.find(({ gid }) => gid === owner)?.leader) ?? '',
      replicas: (group?.replicas ?? []).map(({ storeId }) => ({
        storeId,
        address: addresses.get(storeId) ?? '',
      })),
      configNumber: config.number,
    };
  }

  #observe(options: CallOptions): Promise<[ClusterConfig, ClusterStatus]> {
    return Promise.all([this.config(undefined, options), this.status(options)]);
  }

  #drains(): Drains {
    return new Drains(this.#core, (call) => this.#observe(call));
  }

  #plannedChange(options: PlanOptions): { readonly requestId: string; readonly plan: boolean } {
    return { requestId: this.#core.requestId(), plan: options.plan === true };
  }

  #moveParams(move: MoveName): AdminParams['pause'] {
    if (typeof move !== 'number') checkOptions('a move', move, moveNameRules);
    const { moveId, shard } = typeof move === 'number' ? { moveId: move, shard: undefined } : move;
    return { requestId: this.#core.requestId(), moveId, shard };
  }

  #call<M extends AdminMethod>(
    method: M,
    params: AdminParams[M],
    options: CallOptions,
  ): Promise<AdminResults[M]> {
    return adminCall(this.#core, method, params, options);
  }
}

/** The result of `configs`. `more` is true if later configs exist. */
export interface ConfigPage {
  readonly configs: readonly ConfigSummary[];
  readonly more: boolean;
}

async function sourceOf(options: RestoreOptions): Promise<RestoreSource> {
  const { from, signal } = options;
  const id = 'id' in options ? options.id : undefined;
  if (typeName(from) === 'an object') {
    if ('backupId' in from && (id ?? from.backupId) === from.backupId) return from;
    if ('read' in from && id !== undefined) return openBackup(from, id, { signal });
  }
  throw new InvalidArgumentError(
    'restore needs a backup store and the ID of a backup: use { from: store, id }',
  );
}

function rejectInvalid(message: string): Promise<never> {
  return Promise.reject(new InvalidArgumentError(message));
}

limitArguments(Admin.prototype, {
  async: {
    scale: 1,
    join: 2,
    leave: 2,
    move: 3,
    unpin: 2,
    rebalance: 1,
    doubleShards: 1,
    splitAt: 2,
    spread: 2,
    cancelSplit: 1,
    sampleKeys: 2,
    contendedKeys: 1,
    tagLoad: 1,
    diskUse: 1,
    queues: 1,
    evidence: 1,
    pause: 2,
    resume: 2,
    cancel: 2,
    policy: 2,
    replace: 3,
    setReplicas: 3,
    setLearners: 3,
    setPlacement: 3,
    placePrefix: 3,
    placedPrefixes: 1,
    tierInit: 2,
    tierSet: 3,
    tierUnset: 2,
    tierRecall: 2,
    tierRun: 1,
    tierTakeOver: 1,
    tierStatus: 1,
    verifyCold: 3,
    cancelReplace: 2,
    drain: 2,
    planDrain: 2,
    undrain: 2,
    forget: 2,
    moves: 1,
    transferLeader: 3,
    config: 2,
    configs: 3,
    status: 1,
    shards: 1,
    transitions: 2,
    loadHistory: 2,
    upgradeStatus: 1,
    finalizeUpgrade: 1,
    verify: 1,
    compact: 2,
    restore: 1,
    raiseVersions: 2,
    backup: 1,
    follow: 1,
    unfollow: 0,
    where: 2,
  },
  sync: {},
});
