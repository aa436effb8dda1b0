import type { RaftId } from '@flotilla/base';
import { HeartbeatAge, HeartbeatResponses } from './heartbeat-age.ts';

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
  /** When the last append without entries was sent, or was made unnecessary by a series of appends. */
  readonly emptyAt: Map<RaftId, number>;
}

/** One replica's heartbeat state, as follower and as leader. */
export class HeartbeatState {
  /** The last heartbeat that renewed the vote promise. Its round is echoed only to that leader in that term. */
  echo = { to: 0, term: 0, round: 0 };
  readonly age: HeartbeatAge = new HeartbeatAge();
  readonly #responses = new Map<RaftId, HeartbeatResponses>();

  responsesOf(follower: RaftId): HeartbeatResponses {
    const responses = this.#responses.get(follower) ?? new HeartbeatResponses();
    this.#responses.set(follower, responses);
    return responses;
  }
}

/** Whether a replica has quiesced and, on a leader, the group's progress towards that. */
export class QuiescenceState {
  /** Leader ticks since the last activity. */
  idleTicks = 0;
  /** The log index at which this leader offers to quiesce; 0 for no offer. */
  offeredAt = 0;
  /** Members that accepted the offer. Valid only while there is one. */
  readonly confirmed: Set<RaftId> = new Set();
  #isQuiesced = false;
  readonly #changed: () => void;

  /** `changed` is called when the replica quiesces or wakes. */
  constructor(changed: () => void) {
    this.#changed = changed;
  }

  /** Ticks and heartbeats are suspended until the group is active again or the link to the leader fails. */
  get isQuiesced(): boolean {
    return this.#isQuiesced;
  }

  set isQuiesced(isQuiesced: boolean) {
    if (isQuiesced === this.#isQuiesced) return;
    this.#isQuiesced = isQuiesced;
    this.#changed();
  }

  /** Records activity in the group, which wakes the replica. */
  end(): void {
    this.isQuiesced = false;
    this.idleTicks = 0;
    this.offeredAt = 0;
  }

  /** Wakes the replica without recording activity, so that an idle group quiesces again as soon as its work is done. */
  interrupt(): void {
    this.isQuiesced = false;
    if (this.offeredAt === 0) return;
    this.offeredAt = 0;
    this.confirmed.clear();
  }

  /** Wakes the replica for a proposal or a read. */
  admit(work: { isKeepalive?(): boolean }): void {
    // A busy group examines at most one request per tick.
    if (this.idleTicks > 0 && work.isKeepalive?.() === true) this.interrupt();
    else this.end();
  }
}
