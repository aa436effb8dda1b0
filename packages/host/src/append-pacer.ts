import { backoffMs, must, type RaftId, type StoreId } from '@flotilla/base';
import { Lane, type PeerLinks, type RareBranches } from '@flotilla/ports';
import type { AppendGate } from '@flotilla/raft';
import type { Replica } from './replica.ts';
import { StoreWindow } from './store-window.ts';
import type { HostTuning } from './tuning.ts';

/** How long an append that a follower does not take is held back at most. */
const REPEAT_MS_MAX = 5_000;

/** Where an append began, whether the one before began there too, when it left, and how long the same one waits. */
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

/** Leaders that wait, in order, each with the follower that it has entries for. */
type Line = Map<Replica, RaftId>;

/** The link to one store, and who waits for it. */
interface Way {
  /** What the link held when it was first asked in this turn; undefined before. */
  queuedBytes: number | undefined;
  /** Entries of this turn. Cores make them while the inbox is read, long before the link sees any. */
  madeBytes: number;
  readonly window: StoreWindow;
  /** Those whose entries were not committed when they asked: a client may wait for this very follower. */
  readonly current: Line;
  /** Those whose follower catches up. */
  readonly behind: Line;
}

/**
 * All groups share the link to a store, and each core knows only its own window. So a core asks here before it reads
 * entries for a follower, and waits in line while that link is backed up (decision 54), or the log behind it (decision 58).
 *
 * There are two lines, which take turns: else each small append of a group that keeps up would wait for a full one of
 * every group that does not. Nothing tells when a link has drained, and no timer asks: what left is answered, and each
 * answer or tick brings a turn.
 */
export class AppendPacer {
  readonly #links: PeerLinks;
  readonly #tuning: HostTuning;
  readonly #act: (replica: Replica, work: () => void) => void;
  readonly #now: () => number;
  readonly #rare: RareBranches;
  readonly #ways = new Map<StoreId, Way>();
  /** The core that asks next was called from its line, for one append. */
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

  /** The links have what this turn made. Where there is room, those that wait make appends for the next one. */
  endTurn(): void {
    this.#ways.forEach(this.#reopen);
  }

  /** Who waited for that store asks again when it answers a heartbeat. */
  drop(store: StoreId): void {
    this.#ways.delete(store);
  }

  /** Lets the next append to a disconnected follower pass as soon as it reconnects. */
  resetBackoff(replica: Replica, to: RaftId): void {
    replica.appends.withEntries.delete(to);
  }

  /**
   * Appends without entries mostly say that the commit index rose. Under load the next entries say so as well,
   * and heartbeats do in any case, so a few of them are enough; each one costs two frames and an answer. Those
   * that probe a follower are the same to look at: they pass at the same pace, and are repeated until answered.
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

  // Made once: it runs in every turn.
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
   * An append that begins where the last one began is a repeat. A core wants one at each heartbeat, perhaps of a megabyte
   * from its disk, and a follower without room takes none of them: so they pass less and less often.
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
    // A repeat is not written twice, and the answer to the first would pass for its own and free all between them.
    // What finds no link is lost at once: it takes no room, and the same append for a store that is back is no repeat.
    if (!this.#links.isUp(store)) replica.appends.withEntries.delete(to);
    else if (!isRepeat) way.window.add(replica, to, index, bytes);
  }

  /** Who cannot go now stands in line afterwards. */
  #takesTurn(replica: Replica, to: RaftId, index: number): boolean {
    if (this.#isCalled) {
      this.#isCalled = false;
      return true;
    }
    const store = replica.storeOf(to);
    if (store === undefined) return true;
    const way = this.#way(store);
    // Room that comes while others wait is theirs.
    if (!isAwaited(way) && this.#hasRoom(way, store)) return true;
    if (!way.current.has(replica) && !way.behind.has(replica)) {
      (index > replica.raft.commitIndex ? way.current : way.behind).set(replica, to);
    }
    return false;
  }

  /** One append each, until the line has had half of the largest: a full one is mostly a little short of that. */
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
