import { EMPTY_BYTES, type RaftId, type StoreId } from '@flotilla/base';
import { type Failpoints, Lane, type LogSink, type PeerIdentity, type PeerLinks } from '@flotilla/ports';
import { type ClusterConfig, FrameKind, isInLeaderRegion } from '@flotilla/wire';
import type { DiskMonitor } from '../disk/monitor.ts';
import type { Applier } from '../loop/applier.ts';
import type { ReplicaRegistry } from '../replica/registry.ts';
import type { Replica } from '../replica/replica.ts';
import { LeaderSpread } from './spread.ts';
import type { LeadershipTransfer } from './transfer.ts';

/** Partitioned stores may see different clock medians, so two can each distrust only their own clock and alternate. */
const CLOCK_RETRY_MS = 5_000;
const REGION_INTERVAL_MS = 1_000;
/** Limits how often a store in the leader region that keeps failing can interrupt a group. */
const REGION_TENURE_MS = 10_000;

/** Which avoided stores may become leader if there is no better target: none, those with healthy disks, or any. */
export type LastResort = 'none' | 'sound-disks' | 'any';

/** Cluster state that the host cannot observe by itself. */
export interface PlacementFacts {
  /** The local store. */
  readonly storeId: StoreId;
  readonly config: ClusterConfig;
  /** Stores that the config marks as draining, or holds a proof against. */
  readonly draining: ReadonlySet<StoreId>;
  /** By gid, the replica that is about to leave its group. */
  readonly leaving: ReadonlyMap<number, RaftId>;
  /** Stores whose clocks are skewed. */
  readonly skewed: ReadonlySet<StoreId>;
  /** Whether the local clock agrees with the cluster. */
  readonly isClockTrusted: boolean;
}

/** A follower that could become leader. */
interface Candidate {
  readonly id: RaftId;
  readonly store: StoreId;
  readonly recentActive: boolean;
  /** Whether the candidate's store should not lead, because of its disks or for another reason. */
  readonly isAvoided: boolean;
  readonly isDiskDegraded: boolean;
  /** Whether the candidate is caught up, and in the group's leader region if there is one. */
  readonly isPreferred: boolean;
  readonly match: number;
  /** When the backoff after a failed transfer ends; 0 if there is none. */
  readonly backoffUntil: number;
}

interface Dependencies {
  readonly registry: ReplicaRegistry;
  readonly transfers: LeadershipTransfer;
  readonly disks: DiskMonitor;
  readonly applier: Applier;
  readonly peers: ReadonlyMap<StoreId, PeerIdentity>;
  readonly links: PeerLinks;
  readonly log: LogSink;
  readonly now: () => number;
  readonly failpoints: Failpoints;
}

/**
 * Decides when this store gives up a leadership, and to which follower. `LeadershipTransfer` executes the decision.
 *
 * - `drain`: the process is about to stop.
 * - `shedIfDiskSlow`: the log or the state store stalls, or falls behind the write rate.
 * - `reconcile`: the store is draining, has a full disk or a skewed clock, is outside a group's leader region, or
 *   leads more than its share.
 * - `beforeRemoval`: a membership change is about to remove the leader.
 */
export class LeaderPlacement {
  readonly #deps: Dependencies;
  /** Stores that announced a planned stop on their current connection. */
  readonly #stopping = new Set<StoreId>();
  #avoided: ReadonlySet<StoreId> = new Set();
  #leaving: ReadonlyMap<number, RaftId> = new Map();
  #config: ClusterConfig | undefined;
  #nextRegionCheckAt = Number.NEGATIVE_INFINITY;
  #clockRetryAt = Number.NEGATIVE_INFINITY;
  readonly #spread: LeaderSpread;

  constructor(deps: Dependencies) {
    this.#deps = deps;
    this.#spread = new LeaderSpread(deps, (replica, store) => this.transferTo(replica, store));
  }

  /** Notes that the peer has announced a planned stop. Two stopping stores must not pass a leadership back and forth. */
  peerStopping(storeId: StoreId): void {
    this.#stopping.add(storeId);
  }

  dropped(storeId: StoreId): void {
    this.#stopping.delete(storeId);
    this.#spread.dropped(storeId);
  }

  /** Exempts a leadership that an operator has chosen from balancing, for a limited time. */
  pin(leader: Replica): void {
    this.#spread.pin(leader);
  }

  isPinned(leader: Replica): boolean {
    return this.#spread.isPinned(leader);
  }

  /** Like `transferTo`, but also returns false if the leadership is pinned or the store has only just connected. */
  balanceTo(leader: Replica, store: StoreId): boolean {
    return this.#spread.balanceTo(leader, store);
  }

  /** Sets the stores that should not lead and, by gid, the replica that is leaving each group. */
  avoid(stores: ReadonlySet<StoreId>, leaving: ReadonlyMap<number, RaftId>): void {
    this.#avoided = stores;
    this.#leaving = leaving;
  }

  /**
   * Transfers all leadership away. Repeat until it returns true, when no transferable leadership is left: frames get
   * lost and transfers fail.
   */
  drain(): boolean {
    const { peers, links } = this.#deps;
    for (const peer of peers.keys())
      links.send(peer, Lane.consensus, FrameKind.draining, EMPTY_BYTES, 'normal');
    return this.#transferAll() === 0;
  }

  /** Called at each tick of the host. */
  shedIfDiskSlow(): void {
    const { disks, applier, registry } = this.#deps;
    const { isSlow, isStateSlow, isLogSlow, isStalled } = disks;
    if (!isSlow && applier.hasCapacity) return;
    for (const replica of registry.all()) {
      if (!replica.isLeader) continue;
      // Elections compare only logs, so the winner may have a long apply backlog before it can serve.
      if (!replica.isServing && applier.isBehind(replica)) this.transferToBest(replica, 'any');
      // A log that the quorum needs delays writes under any leader.
      else if (isStateSlow || (isLogSlow && replica.hasFasterQuorum))
        this.transferToBest(replica, isStalled ? 'sound-disks' : 'none');
    }
  }

  /** Called periodically, because an election may bring a leadership back. */
  reconcile(facts: PlacementFacts): void {
    const { draining, skewed, leaving } = facts;
    // Otherwise two stores with skewed clocks would pass a leadership back and forth.
    this.avoid(skewed.size > 0 ? new Set([...draining, ...skewed]) : draining, leaving);
    this.#config = facts.config;
    this.#shedIfUnfit(facts);
    this.#returnToLeaderRegions(facts);
    this.#spread.reconcile(facts.storeId, facts.config);
  }

  beforeRemoval(leader: Replica): void {
    this.transferToBest(leader, 'any');
  }

  /** Transfers to the best follower if it is caught up: writes block until the target has the whole log. */
  transferToBest(replica: Replica, lastResort: LastResort): void {
    const target = this.#bestFollower(replica, lastResort, this.#leaving.get(replica.group.gid));
    if (target !== undefined && isReady(replica, target)) this.#deps.transfers.attempt(replica, target.id);
  }

  /** Transfers to the given store. Returns false if that store cannot take over immediately. */
  transferTo(replica: Replica, store: StoreId): boolean {
    if (replica.raft.transferee !== 0) return false;
    const target = [...this.#followers(replica)].find((follower) => follower.store === store);
    if (target === undefined || target.isAvoided || !isReady(replica, target)) return false;
    this.#deps.transfers.attempt(replica, target.id);
    return true;
  }

  /**
   * Transfers leadership away from an unfit store. A store should not lead if it is draining (it is about to lose
   * its replicas), if its disk is full (it could only reject writes) or if its clock is skewed (leaders assign
   * timestamps).
   */
  #shedIfUnfit({ storeId, draining, isClockTrusted }: PlacementFacts): void {
    const { disks, registry, now } = this.#deps;
    if (!draining.has(storeId) && !disks.isFull) {
      if (isClockTrusted || now() < this.#clockRetryAt) return;
      this.#clockRetryAt = now() + CLOCK_RETRY_MS;
    }
    // A draining or skewed store still accepts writes, so it is a better leader than a full one.
    const lastResort = disks.isFull ? 'sound-disks' : 'none';
    for (const replica of registry.all()) {
      if (replica.isLeader) this.transferToBest(replica, lastResort);
    }
  }

  #returnToLeaderRegions({ storeId, config, leaving }: PlacementFacts): void {
    const { registry, transfers, log } = this.#deps;
    const now = this.#deps.now();
    if (now < this.#nextRegionCheckAt) return;
    this.#nextRegionCheckAt = now + REGION_INTERVAL_MS;
    for (const replica of registry.all()) {
      const { gid } = replica.group;
      if (!replica.isServing || isInLeaderRegion(config, gid, storeId)) continue;
      if (replica.raft.transferee !== 0 || now - replica.seen.changedAt < REGION_TENURE_MS) continue;
      const target = this.#bestFollower(replica, 'none', leaving.get(gid));
      if (target?.isPreferred !== true || !isReady(replica, target)) continue;
      log.log('info', 'leader-outside-region', { gid, to: target.store });
      transfers.attempt(replica, target.id);
    }
  }

  /** Transfers urgently, even to lagging followers. Returns how many leaderships have a possible target. */
  #transferAll(): number {
    let count = 0;
    for (const replica of this.#deps.registry.all()) {
      if (!replica.isLeader) continue;
      const target = this.#bestFollower(replica, 'any');
      if (target === undefined) continue;
      count++;
      this.#deps.transfers.attempt(replica, target.id);
    }
    return count;
  }

  #bestFollower(replica: Replica, lastResort: LastResort, leaving: RaftId = 0): Candidate | undefined {
    let best: Candidate | undefined;
    for (const candidate of this.#followers(replica)) {
      if (candidate.id === leaving || !mayLead(candidate, lastResort)) continue;
      if (best === undefined || isBetter(candidate, best)) best = candidate;
    }
    return best;
  }

  /** The other voters whose stores are connected and not stopping. */
  *#followers(replica: Replica): Generator<Candidate> {
    const { links, disks, transfers } = this.#deps;
    for (const [id, { recentActive, match }] of replica.raft.status().progress) {
      const store = replica.storeOf(id);
      const isVoter = replica.confState.voters.includes(id);
      if (id === replica.raftId || !isVoter || store === undefined) continue;
      if (!links.isUp(store) || this.#stopping.has(store)) continue;
      const isDiskDegraded = disks.isDegraded(store);
      const isAvoided = isDiskDegraded || this.#avoided.has(store);
      const backoffUntil = transfers.backoffUntil(replica, id);
      const isInRegion =
        this.#config === undefined || isInLeaderRegion(this.#config, replica.group.gid, store);
      const isPreferred = isInRegion && replica.trail.keepsUp(match);
      yield { id, store, recentActive, isAvoided, isDiskDegraded, isPreferred, match, backoffUntil };
    }
  }
}

function mayLead({ isAvoided, isDiskDegraded }: Candidate, lastResort: LastResort): boolean {
  return !isAvoided || lastResort === 'any' || (lastResort === 'sound-disks' && !isDiskDegraded);
}

/** Whether the follower can take over immediately. Urgent transfers skip this check. */
function isReady({ trail }: Replica, { recentActive, match, backoffUntil }: Candidate): boolean {
  return recentActive && backoffUntil === 0 && trail.keepsUp(match);
}

/**
 * Whether `left` would be the better leader. Activity ranks above log position, because a quarantined replica is
 * silent while its store is connected.
 */
function isBetter(left: Candidate, right: Candidate): boolean {
  // Backoff comes first: the core resets `recentActive` as it aborts a transfer, so the nearest follower would win again.
  if (left.backoffUntil !== right.backoffUntil) return left.backoffUntil < right.backoffUntil;
  if (left.recentActive !== right.recentActive) return left.recentActive;
  if (left.isAvoided !== right.isAvoided) return right.isAvoided;
  if (left.isPreferred !== right.isPreferred) return left.isPreferred;
  return left.match > right.match;
}
