import type { RaftId, StoreId } from '@flotilla/base';
import { neverRare, type PeerLinks, type RareBranches } from '@flotilla/ports';
import type { Beat, BeatAck } from '@flotilla/wire';
import type { Replica } from './replica.ts';
import type { HostTuning } from './tuning.ts';

/** A store that answered no ping for so long may be gone, though its connection looks sound. Pings leave each second. */
const DOUBT_MS = 2_500;

/** Whether a replica takes part in ticks and heartbeats, and how far its group is from doing without them. */
export class Quiet {
  /** Ticks of a leader since something happened. */
  idleTicks = 0;
  /** The last index of the log at which this leader offers its group to quiesce; 0 for none. */
  offeredAt = 0;
  /** Members that quiesced there; means nothing without an offer. */
  readonly confirmed: Set<RaftId> = new Set();
  #isQuiesced = false;
  readonly #changed: () => void;

  /** `changed`: the replica has quiesced, or has woken. */
  constructor(changed: () => void) {
    this.#changed = changed;
  }

  /** No ticks, no heartbeats, until something happens in the group or to the link to its leader's store. */
  get isQuiesced(): boolean {
    return this.#isQuiesced;
  }

  set isQuiesced(isQuiesced: boolean) {
    if (isQuiesced === this.#isQuiesced) return;
    this.#isQuiesced = isQuiesced;
    this.#changed();
  }

  /** Something happens in the group. */
  end(): void {
    this.isQuiesced = false;
    this.idleTicks = 0;
    this.offeredAt = 0;
  }
}

/**
 * Idle groups cost nothing (decision 34). A leader whose group has had nothing to do for a while, and whose
 * members are all connected and have applied all there is, offers to quiesce with its heartbeats. A follower that stands
 * exactly there says so in its answer and stops to tick; when all have said so the leader stops, too.
 *
 * None of this is a promise. A quiesced leader has no lease: its first read asks a quorum. And a follower that was
 * woken alone campaigns after an election timeout, which its leader hears and answers. What a quiesced group no longer
 * notices by silence is told by the link to the leader's store, or by a client that gets no answer there.
 */
export class Quiescence {
  readonly #links: PeerLinks;
  readonly #rare: RareBranches;
  readonly #idleTicksMin: number;
  readonly #promiseMs: number;

  constructor(links: PeerLinks, tuning: HostTuning, rare: RareBranches = neverRare) {
    this.#links = links;
    this.#rare = rare;
    this.#idleTicksMin = Math.ceil(tuning.quiesceMs / tuning.heartbeatMs);
    this.#promiseMs = tuning.promiseMs;
  }

  /** Stores that may be gone without a word: whoever follows a leader there must not rely on its silence. */
  doubtful(): ReadonlySet<StoreId> {
    const silent = this.#links.peers().filter(({ unansweredMs = 0 }) => unansweredMs > DOUBT_MS);
    return new Set(silent.map(({ storeId }) => storeId));
  }

  /** Before a tick of a replica that leads: what its next heartbeats offer. */
  tick(replica: Replica, now: number): void {
    const { quiet, raft } = replica;
    const isLong = ++quiet.idleTicks >= this.#idleTicksMin || this.#rare.take('quiesce-early');
    const offer = (isLong || quiet.offeredAt > 0) && this.#isStill(replica, now) ? raft.lastIndex : 0;
    if (offer !== quiet.offeredAt) quiet.confirmed.clear();
    quiet.offeredAt = offer;
    this.#settle(replica);
  }

  /** A follower heard its leader. */
  heard({ quiet, raft, applied, reads, failover }: Replica, { quiesceAt }: Beat): void {
    quiet.isQuiesced =
      quiesceAt > 0 &&
      raft.lastIndex === quiesceAt &&
      raft.commitIndex === quiesceAt &&
      applied.index === quiesceAt &&
      reads.isIdle &&
      failover.campaignAt === undefined;
  }

  /** A leader got the answer of a follower. One that does not stand still needs heartbeats. */
  answered(replica: Replica, { from, quiescedAt }: BeatAck): void {
    const { quiet } = replica;
    // It was woken. Offered the same at once, it might quiesce again before it has learnt its age.
    if (quiescedAt === 0 && quiet.confirmed.has(from)) quiet.end();
    if (quiescedAt === 0 || quiescedAt !== quiet.offeredAt) {
      quiet.isQuiesced = false;
      quiet.confirmed.delete(from);
      return;
    }
    quiet.confirmed.add(from);
    this.#settle(replica);
  }

  #settle({ quiet, members, raftId }: Replica): void {
    if (quiet.offeredAt === 0) return;
    quiet.isQuiesced = members.every((place) => place.raftId === raftId || quiet.confirmed.has(place.raftId));
  }

  /** Nothing is under way in the group, and everybody has all of it and would hear of more. */
  #isStill(replica: Replica, now: number): boolean {
    const { raft, applied, reads, members, raftId } = replica;
    const { lastIndex } = raft;
    return (
      replica.isServing &&
      // A leader that nobody answers is about to step down, and its followers have to notice.
      now - replica.heardStamp(now) < this.#promiseMs &&
      applied.index === lastIndex &&
      raft.transferee === 0 &&
      replica.proposals.waiting.length === 0 &&
      reads.isIdle &&
      members.every(
        (place) =>
          place.raftId === raftId ||
          (raft.matchOf(place.raftId) === lastIndex && this.#links.isUp(place.storeId)),
      )
    );
  }
}
