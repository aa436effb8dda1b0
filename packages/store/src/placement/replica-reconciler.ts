import {
  assert,
  type GroupName,
  groupNameText,
  type RaftId,
  REBUILD_ADVICE,
  type StoreId,
  sameGroup,
} from '@flotilla/base';
import type { Host } from '@flotilla/host';
import { ShardState } from '@flotilla/kv';
import type { LogSink } from '@flotilla/ports';
import {
  type ClusterConfig,
  type GroupRecord,
  namedReplicas,
  type ReplicaPlace,
  type StatusProblem,
} from '@flotilla/wire';
import { isSuperseded } from '../moves/cleanup.ts';
import { isDataReplica } from '../node/data-replicas.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import { type HeldShards, type ReadHistory, UnopenedShards } from './unopened-shards.ts';

const HISTORY_CHECK_MS = 500;

export interface ReplicaReconcilerOptions {
  readonly storeId: StoreId;
  readonly incarnation: string;
  readonly host: Host;
  readonly log: LogSink;
  readonly clusterId: () => string;
  readonly config: () => ClusterConfig;
  readonly now: () => number;
  readonly history: ReadHistory;
}

/** A replica on this store. */
interface LocalReplica {
  readonly group: GroupName;
  /** 0 if its record is unreadable. */
  readonly raftId: RaftId;
  readonly isHealthy: boolean;
}

/**
 * Creates the replicas that the latest config assigns to this store incarnation, and deletes those that were
 * replaced or whose group was removed (docs/internals/placement.md). One operation runs per gid at a time; when it finishes,
 * the latest config is reconciled again.
 */
export class ReplicaReconciler {
  readonly #options: ReplicaReconcilerOptions;
  /** Gids whose replica is being created or removed. */
  readonly #busy = new Set<number>();
  /** The replicas of unlisted groups that may hold the only copy of a shard, by gid. */
  readonly #kept = new Map<number, StatusProblem>();
  readonly #unopened = new UnopenedShards();
  readonly #historyCheck: PeriodicTask;

  constructor(options: ReplicaReconcilerOptions) {
    this.#options = options;
    this.#historyCheck = new PeriodicTask(options.now, HISTORY_CHECK_MS);
  }

  tick(): void {
    this.#historyCheck.runIfDue((done) =>
      this.#unopened.checkHistory(this.#options.history, (isAnswered) => {
        done();
        if (isAnswered) this.reconcile();
      }),
    );
  }

  /** Called with each new config, and as the store starts. */
  reconcile(): void {
    const { config, clusterId, host } = this.#options;
    const newest = config();
    // There is no desired state until the store has a cluster ID and a config.
    if (newest.number === 0 || clusterId() === '') return;
    host.releaseReplacedState();
    // Include the controller: a store may have joined before it received the bootstrap announcement.
    const records = new Map([newest.controller, ...newest.groups].map((record) => [record.gid, record]));
    const localReplicas = new Map<number, LocalReplica>();
    for (const { group, raftId, broken } of host.replicas()) {
      localReplicas.set(group.gid, { group, raftId, isHealthy: broken === undefined });
    }
    for (const { group, raftId } of host.unopened()) {
      localReplicas.set(group.gid, { group, raftId, isHealthy: false });
      if (records.get(group.gid)?.incarnation === group.incarnation) this.#unopened.listed(group, newest);
    }
    for (const local of localReplicas.values()) {
      const record = records.get(local.group.gid);
      if (isGroupRemoved(local.group, record, newest.number)) this.#dismantle(local.group, newest);
      else if (record?.incarnation === local.group.incarnation) this.#reconcileReplica(local, record);
    }
    for (const record of records.values()) if (!localReplicas.has(record.gid)) this.#create(record);
  }

  conditions(): StatusProblem[] {
    return [...this.#kept.values()];
  }

  #dismantle(group: GroupName, config: ClusterConfig): void {
    const { host, log, storeId } = this.#options;
    const replica = host.replica(group.gid);
    const held = isDataReplica(replica)
      ? [...replica.machine.shards()].filter(
          ({ state }) => state === ShardState.serving || state === ShardState.frozen,
        )
      : this.#unopened.of(group, config);
    if (held === 'pending') return;
    const why = reasonToKeep(held, config);
    if (why === undefined) {
      this.#kept.delete(group.gid);
      this.#remove(group, 0, 'group-dismantled');
    } else if (!this.#kept.has(group.gid)) {
      log.log('error', 'replica-kept', { group: groupNameText(group), why });
      this.#kept.set(group.gid, {
        severity: 'warning',
        what: `store ${storeId} keeps a replica of group ${group.gid}, which the config does not list`,
        evidence: why,
        next: isDataReplica(replica)
          ? 'the controller may run on older copies of its disks: stop this store, and save its records with flotilla dump --from-disk'
          : `only a rebuild of the store removes it; keep the old files if records are missing. ${REBUILD_ADVICE}`,
        command: '',
      });
    }
  }

  /** Keeps or removes the replica of a group that still exists. */
  #reconcileReplica(local: LocalReplica, record: GroupRecord): void {
    const named = namedReplicas(record);
    const next = this.#placeOf(named);
    if (isReplicaRemoved(local, record, next)) {
      // An unreadable Raft ID could be any of those allocated so far.
      this.#remove(local.group, local.raftId || record.nextRaftId - 1, 'replica-replaced');
    } else {
      this.#options.host.learnMembers(local.group, named, record.learners);
    }
  }

  /** Returns the newest replica assigned to this store incarnation. */
  #placeOf(named: readonly ReplicaPlace[]): ReplicaPlace | undefined {
    const { storeId, incarnation } = this.#options;
    return named.findLast((place) => place.storeId === storeId && place.storeIncarnation === incarnation);
  }

  #remove(group: GroupName, lastRaftId: RaftId, event: string): void {
    const { gid } = group;
    if (this.#busy.has(gid)) return;
    const { host, log, config } = this.#options;
    this.#busy.add(gid);
    this.#unopened.removed(group);
    log.log('info', event, { group: groupNameText(group), config: config().number });
    const ended = (refused: string | undefined): void => {
      assert(refused === undefined, () => `removal of a local replica was refused: ${refused}`);
      this.#settled(gid);
    };
    host.destroy(group, ended, lastRaftId);
  }

  #create(record: GroupRecord): void {
    const { gid, incarnation, founders, change } = record;
    const { host, log } = this.#options;
    const own = this.#placeOf(namedReplicas(record));
    if (own === undefined || this.#busy.has(gid)) return;
    // Do not create the replica of a change that is being cancelled.
    if (change?.cancelling === true && change.add.raftId === own.raftId) return;
    this.#busy.add(gid);
    host.create({ gid, incarnation }, own.raftId, founders, (refused) => {
      if (refused === undefined) {
        this.#settled(gid);
        return;
      }
      this.#busy.delete(gid);
      log.log('info', 'replica-not-created', { gid, refused });
    });
  }

  /** Reconciles again, because a newer config may have arrived during the operation. */
  #settled(gid: number): void {
    this.#busy.delete(gid);
    this.reconcile();
  }
}

/** Returns undefined if the config has a later epoch for every shard that a replica may hold. */
function reasonToKeep(held: Exclude<HeldShards, 'pending'>, config: ClusterConfig): string | undefined {
  if (held === 'unknown') return 'the replica cannot be opened, and its shards are unknown';
  const needed = held.find((shard) => !isSuperseded(shard, config));
  return needed && `config ${config.number} has no later owner of its shard ${needed.shard}`;
}

/** The Raft ID of the group's voter on a store. During a rebuild, it is still that of the former replica. */
export function listedVoter(config: ClusterConfig, group: GroupName, storeId: StoreId): RaftId | undefined {
  const record = group.gid === 0 ? config.controller : config.groups.find((each) => sameGroup(each, group));
  return record?.replicas.find((place) => place.storeId === storeId)?.raftId;
}

/**
 * Whether a config proves that a group was removed. A group appears in every config from its creation to its
 * removal, and its incarnation is the number of the first. So a later config without this incarnation proves
 * removal; an earlier config proves nothing.
 */
function isGroupRemoved(group: GroupName, record: GroupRecord | undefined, configNumber: number): boolean {
  if (group.gid === 0 || configNumber <= group.incarnation) return false;
  return record === undefined || record.incarnation !== group.incarnation;
}

/**
 * Whether a config proves that a replica was removed.
 *
 * A replica appears in every config from the allocation of its Raft ID to its removal. So a config that has
 * allocated the ID but does not list it proves removal; an older config proves nothing.
 *
 * A corrupt replica is also removed when its replacement is on the same store: it no longer participates, and
 * a store holds one replica per group. If its ID is unreadable it could be the replacement itself, so that
 * change must be cancelled first. A later replacement then has a higher ID and no conflict.
 */
function isReplicaRemoved(
  { raftId, isHealthy }: LocalReplica,
  record: GroupRecord,
  next: ReplicaPlace | undefined,
): boolean {
  const { change } = record;
  if (raftId === 0) return next === undefined || (change?.cancelling === true && change.add === next);
  if (raftId >= record.nextRaftId) return false;
  const isCorrupt = !isHealthy && change?.remove === raftId && change.add.raftId === next?.raftId;
  return (isCorrupt && !change.cancelling) || !namedReplicas(record).some((place) => place.raftId === raftId);
}
