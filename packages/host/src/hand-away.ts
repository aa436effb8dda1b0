import { EMPTY_BYTES, type RaftId, type StoreId } from '@flotilla/base';
import { Lane, type LogSink, type PeerLinks } from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import type { Notice } from './notice.ts';
import type { Replica } from './replica.ts';
import type { HostTuning } from './tuning.ts';

/** From one attempt with a follower to the next, in election timeouts: doubled each time. */
const REST_MIN = 4;
const REST_MAX = 256;
/** From one attempt of a slow store to the next. Not at once: the others may be as slow, and hand all back. */
const SLOW_RETRY = 10;

/**
 * Who may be handed a leadership if no better store is there: nobody, also a store that is avoided but whose disks are
 * sound, or any.
 */
export type LastResort = 'none' | 'sound-disks' | 'any';

/** A follower that could lead. */
interface Candidate {
  readonly id: RaftId;
  readonly store: StoreId;
  readonly recentActive: boolean;
  /** It shall lead nothing, for its disks or another reason. */
  readonly isAvoided: boolean;
  readonly hasDiskTrouble: boolean;
  readonly match: number;
  /** Until when it is left alone, since it did not take over when it was asked; 0 if it is not. */
  readonly restsUntil: number;
}

/**
 * Gives leaderships to other stores: before a planned stop, and when the own disk is too slow to lead. Stores that
 * are about to stop say so to each other, else two of them would hand the same leadership to and fro.
 *
 * A follower may have the log and be far from having applied it. Nobody sees that here, and writers wait for an election
 * timeout until the attempt is given up. So who was asked in vain is left alone for a growing time.
 */
export class HandAway {
  readonly #tuning: HostTuning;
  readonly #links: PeerLinks;
  readonly #troubles: readonly Notice[];
  readonly #log: LogSink;
  readonly #now: () => number;
  readonly #transfer: (replica: Replica, to: RaftId) => void;
  /** Stores that said, over the connection of now, that they drain. */
  readonly #draining = new Set<StoreId>();
  /** Stores that shall lead nothing, connected or not. */
  #avoided: ReadonlySet<StoreId> = new Set();
  /** By gid, the replica that is about to leave its group: it would only hand the leadership back. */
  #leaving: ReadonlyMap<number, RaftId> = new Map();
  /** When a disk that is still slow gives leaderships away again; 0 while it is not slow. */
  #retryAt = 0;

  constructor(options: {
    readonly tuning: HostTuning;
    readonly links: PeerLinks;
    /** A store that tells of one of these shall lead nothing. */
    readonly troubles: readonly Notice[];
    readonly log: LogSink;
    readonly now: () => number;
    readonly transfer: (replica: Replica, to: RaftId) => void;
  }) {
    this.#tuning = options.tuning;
    this.#links = options.links;
    this.#troubles = options.troubles;
    this.#log = options.log;
    this.#now = options.now;
    this.#transfer = options.transfer;
  }

  /** Called as the frame comes, not in the turn: the mark must not outlive the connection that it speaks of. */
  noteDraining(storeId: StoreId): void {
    this.#draining.add(storeId);
  }

  /** Whoever comes back is a new life of that store. */
  dropped(storeId: StoreId): void {
    this.#draining.delete(storeId);
  }

  avoid(stores: ReadonlySet<StoreId>, leaving: ReadonlyMap<number, RaftId>): void {
    this.#avoided = stores;
    this.#leaving = leaving;
  }

  /** A frame may get lost, and a transfer fail: to be repeated. True once nobody could take what is led here. */
  drain(replicas: Iterable<Replica>, peers: Iterable<StoreId>): boolean {
    for (const peer of peers)
      this.#links.send(peer, Lane.consensus, FrameKind.draining, EMPTY_BYTES, 'normal');
    return this.#all(replicas) === 0;
  }

  /** How many leaderships another store could take. */
  #all(replicas: Iterable<Replica>): number {
    let count = 0;
    for (const replica of replicas) {
      if (!replica.isLeader) continue;
      const target = this.#bestFollower(replica, 'any');
      if (target === undefined) continue;
      count++;
      this.#hand(replica, target.id);
    }
    return count;
  }

  /** One leadership, and in no hurry: writers wait until its target has the whole log, so that has to keep up. */
  one(replica: Replica, lastResort: LastResort): void {
    const target = this.#bestFollower(replica, lastResort, this.#leaving.get(replica.group.gid));
    if (target !== undefined && isReady(replica, target)) this.#hand(replica, target.id);
  }

  /** One leadership to that very store. False unless it can take it from one moment to the next. */
  to(replica: Replica, store: StoreId): boolean {
    if (replica.raft.transferee !== 0) return false;
    const target = [...this.#followers(replica)].find((follower) => follower.store === store);
    if (target === undefined || target.isAvoided || !isReady(replica, target)) return false;
    this.#hand(replica, target.id);
    return true;
  }

  #hand(replica: Replica, target: RaftId): void {
    const { transferee, term } = replica.raft;
    // One transfer at a time: another target would end the first.
    if (transferee !== 0) return;
    // Noted in advance: an attempt that succeeds ends the term, and with it the rest.
    const { electionMs } = this.#tuning;
    const last = replica.handOverRests.get(target);
    const restMs =
      last?.term === term ? Math.min(last.restMs * 2, REST_MAX * electionMs) : REST_MIN * electionMs;
    replica.handOverRests.set(target, { term, restMs, until: this.#now() + restMs });
    this.#transfer(replica, target);
  }

  /** `pendingMs`: how long a commit has taken so far, if that is too long. */
  watch(pendingMs: number | undefined, replicas: Iterable<Replica>): void {
    if (pendingMs === undefined) {
      this.#retryAt = 0;
      return;
    }
    if (this.#now() < this.#retryAt) return;
    this.#retryAt = this.#now() + SLOW_RETRY * this.#tuning.electionMs;
    this.#log.log('warn', 'slow-disk', { pendingMs: Math.round(pendingMs) });
    this.#all(replicas);
  }

  /** The best voter of those that are connected and stay. */
  #bestFollower(replica: Replica, lastResort: LastResort, leaving: RaftId = 0): Candidate | undefined {
    let best: Candidate | undefined;
    for (const candidate of this.#followers(replica)) {
      if (candidate.id === leaving || !mayLead(candidate, lastResort)) continue;
      if (best === undefined || isBetter(candidate, best)) best = candidate;
    }
    return best;
  }

  /** The other voters on stores that are connected and stay. */
  *#followers(replica: Replica): Generator<Candidate> {
    for (const [id, { recentActive, match }] of replica.raft.status().progress) {
      const store = replica.storeOf(id);
      const isVoter = replica.confState.voters.includes(id);
      if (id === replica.raftId || !isVoter || store === undefined) continue;
      if (!this.#links.isUp(store) || this.#draining.has(store)) continue;
      const hasDiskTrouble = this.#troubles.some((trouble) => trouble.holdsAt(store));
      const isAvoided = hasDiskTrouble || this.#avoided.has(store);
      const rest = replica.handOverRests.get(id);
      const restsUntil = rest?.term === replica.raft.term && rest.until > this.#now() ? rest.until : 0;
      yield { id, store, recentActive, isAvoided, hasDiskTrouble, match, restsUntil };
    }
  }
}

function mayLead({ isAvoided, hasDiskTrouble }: Candidate, lastResort: LastResort): boolean {
  return !isAvoided || lastResort === 'any' || (lastResort === 'sound-disks' && !hasDiskTrouble);
}

/** For a hand-over that can wait. One that cannot takes the best there is. */
function isReady({ trail }: Replica, { recentActive, match, restsUntil }: Candidate): boolean {
  return recentActive && restsUntil === 0 && trail.keepsUp(match);
}

/** A damaged replica is silent while its store is well. Of those that answer, the one that is furthest. */
function isBetter(left: Candidate, right: Candidate): boolean {
  // First of all: as an attempt is given up the core forgets who has answered, and the nearest would be chosen again.
  if (left.restsUntil !== right.restsUntil) return left.restsUntil < right.restsUntil;
  if (left.recentActive !== right.recentActive) return left.recentActive;
  if (left.isAvoided !== right.isAvoided) return right.isAvoided;
  return left.match > right.match;
}
