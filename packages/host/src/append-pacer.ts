import { backoffMs, must, type RaftId, type StoreId } from '@flotilla/base';
import { Lane, type PeerLinks, type RareBranches } from '@flotilla/ports';
import type { AppendGate } from '@flotilla/raft';
import type { Replica } from './replica.ts';
import { StoreWindow } from './store-window.ts';
import type { HostTuning } from './tuning.ts';

/** Maximum backoff for an append that a follower does not accept. */
const REPEAT_MS_MAX = 5_000;

/**
 * An append's first index, whether it repeated the previous one, its send time, and the backoff before a
 * repeat.
 */
interface LastAppend {
  readonly term: number;
  readonly index: number;
  readonly isRepeat: boolean;
  readonly at: number;
  readonly restMs: number;
}

/** The last appends that a leader sent, by follower. */
export interface AppendHistory {
  readonly withEntries: Map<RaftId, LastAppend>;
  /** When the last append without entries was sent. */
  readonly emptyAt: Map<RaftId, number>;
}

/** Waiting leaders in arrival order, each with the follower that it has entries for. */
type Line = Map<Replica, RaftId>;

/** Flow control state of the link to one store. */
interface Way {
  /** The link's queue size, sampled at most once per turn. */
  queuedBytes: number | undefined;
  /**
   * Entry bytes produced in this turn. Cores produce them while the inbox is read, before the link sees them.
   */
  madeBytes: number;
  readonly window: StoreWindow;
  /** Leaders with uncommitted entries: a client may be waiting for this follower. */
  readonly current: Line;
  /** Leaders whose follower is catching up. */
  readonly behind: Line;
}

/**
 * Paces appends per peer store. All groups share the link, but each Raft core knows only its own window. A
 * core therefore checks here before it reads entries for a follower, and is queued while the link (decision
 * 54) or the peer's log (decision 58) is congested.
 *
 * Two queues are served alternately. Otherwise each small append of an up-to-date group would wait for a
 * full-size append of every lagging group. No drain event or timer is needed, because every response and tick
 * starts a turn.
 */
export class AppendPacer {
  readonly #links: PeerLinks;
  readonly #tuning: HostTuning;
  readonly #act: (replica: Replica, work: () => void) => void;
  readonly #now: () => number;
  readonly #rare: RareBranches;
  readonly #ways = new Map<StoreId, Way>();
  /** The next caller was resumed from its queue and may send one append. */
  #isCalled = false;

  constructor(
    links: PeerLinks,
    tuning: HostTuning,
    act: (replica: Replica, work: () => void) => void,
    now: () => number,
    rare: RareBranches,
  ) {
    this.#links = links;
    this.#tuning = tuning;
    this.#act = act;
    this.#now = now;
    this.#rare = rare;
  }

  gateOf(replica: Replica): AppendGate {
    return {
      admits: (to, index) => this.#admits(replica, to, index),
      passed: (to, bytes) => this.#passed(replica, to, bytes),
    };
  }

  /** Called after the outbox is flushed. Resumes queued leaders on links that have capacity. */
  endTurn(): void {
    this.#ways.forEach(this.#reopen);
  }

  /** Discards the store's queues. The leaders retry when it responds to a heartbeat. */
  drop(store: StoreId): void {
    this.#ways.delete(store);
  }

  /** Lets the next append to a disconnected follower pass as soon as it reconnects. */
  resetBackoff(replica: Replica, to: RaftId): void {
    replica.appends.withEntries.delete(to);
  }

  /**
   * Rate-limits appends without entries, each of which costs two frames and a response. Most only announce a
   * new commit index, as heartbeats and later entries also do. Probes look the same and get the same limit;
   * Raft repeats them until the follower responds.
   */
  admitsEmpty(replica: Replica, to: RaftId): boolean {
    const now = this.#now();
    const last = replica.appends.emptyAt.get(to);
    const isSoon = last !== undefined && now - last < this.#tuning.noticeMs;
    if (isSoon && !this.#rare.take('notice-unasked')) return false;
    if (!isSoon && this.#rare.take('notice-held-back')) return false;
    replica.appends.emptyAt.set(to, now);
    return true;
  }

  // Allocated once, because it runs in every turn.
  readonly #reopen = (way: Way, store: StoreId): void => {
    way.queuedBytes = undefined;
    way.madeBytes = 0;
    way.window.settle();
    while (isAwaited(way) && this.#hasRoom(way, store)) {
      this.#serve(way, way.current);
      this.#serve(way, way.behind);
    }
  };

  /**
   * An append that starts at the same index as the last one is a repeat. The core produces one per heartbeat,
   * possibly reading a megabyte from disk, and a follower with a full disk drops them all. Repeats therefore
   * back off.
   */
  #admits(replica: Replica, to: RaftId, index: number): boolean {
    const now = this.#now();
    const { term } = replica.raft;
    const last = replica.appends.withEntries.get(to);
    const isRepeat = last?.index === index && last.term === term;
    if (isRepeat && now < last.at + last.restMs) return false;
    if (!this.#takesTurn(replica, to, index)) return false;
    const restMs = isRepeat ? backoffMs(1, last.restMs, REPEAT_MS_MAX) : this.#tuning.noticeMs;
    replica.appends.withEntries.set(to, { term, index, isRepeat, at: now, restMs });
    return true;
  }

  #passed(replica: Replica, to: RaftId, bytes: number): void {
    const store = replica.storeOf(to);
    if (store === undefined) return;
    const way = this.#way(store);
    way.madeBytes += bytes;
    const { index, isRepeat } = must(
      replica.appends.withEntries.get(to),
      'the append that was just admitted',
    );
    // A repeat is not added to the window: it is not written twice, and the response to the original would
    // release everything sent in between. An append to a disconnected store is lost, so it uses no window and
    // resending it is not a repeat.
    if (!this.#links.isUp(store)) replica.appends.withEntries.delete(to);
    else if (!isRepeat) way.window.add(replica, to, index, bytes);
  }

  /** Returns whether the leader may send now, and queues it otherwise. */
  #takesTurn(replica: Replica, to: RaftId, index: number): boolean {
    if (this.#isCalled) {
      this.#isCalled = false;
      return true;
    }
    const store = replica.storeOf(to);
    if (store === undefined) return true;
    const way = this.#way(store);
    // Leaders that are already queued go first.
    if (!isAwaited(way) && this.#hasRoom(way, store)) return true;
    if (!way.current.has(replica) && !way.behind.has(replica)) {
      (index > replica.raft.commitIndex ? way.current : way.behind).set(replica, to);
    }
    return false;
  }

  /**
   * Grants one append per leader, up to half the message limit in total: a full append is usually just under
   * the limit.
   */
  #serve(way: Way, line: Line): void {
    const bytesEnd = way.madeBytes + this.#tuning.messageBytesMax / 2;
    for (const [replica, to] of line) {
      line.delete(replica);
      this.#isCalled = true;
      this.#act(replica, () => replica.raft.resumeAppends(to));
      this.#isCalled = false;
      if (way.madeBytes >= bytesEnd) return;
    }
  }

  #hasRoom(way: Way, store: StoreId): boolean {
    if (way.window.isFull || this.#rare.take('link-backed-up')) return false;
    way.queuedBytes ??= this.#links.queuedBytes(store, Lane.consensus);
    return way.queuedBytes + way.madeBytes < this.#tuning.linkBacklogBytes;
  }

  #way(store: StoreId): Way {
    let way = this.#ways.get(store);
    if (way === undefined) {
      const window = new StoreWindow(this.#tuning, this.#now);
      way = { queuedBytes: undefined, madeBytes: 0, window, current: new Map(), behind: new Map() };
      this.#ways.set(store, way);
    }
    return way;
  }
}

function isAwaited({ current, behind }: Way): boolean {
  return current.size > 0 || behind.size > 0;
}
