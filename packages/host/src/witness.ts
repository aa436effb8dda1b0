import { Histogram, type RaftId } from '@flotilla/base';
import type { Clock } from '@flotilla/ports';
import type { RaftNode, Role } from '@flotilla/raft';
import { TRANSITIONS_MAX, type Transition } from '@flotilla/wire';

/** What was last seen of one replica. */
export class Sighting {
  role: Role = 'follower';
  term = 0;
  leaderId: RaftId = 0;
  /** When one of these three changed last, by the monotonic clock. */
  changedAt = 0;
  /** The last term in which it knew a leader. A term has only one, however often that is lost and found. */
  ledTerm = 0;
  /** Since when it knows no leader, by the monotonic clock; undefined before the first look. */
  leaderlessAt: number | undefined;
  /** The write that is being timed, and since when; 0 for none. */
  timedIndex = 0;
  timedAt = 0;
  /** The newest transitions, oldest first. */
  readonly transitions: Transition[] = [];
}

/**
 * Sees what became of the cores, once a pass of the loop, and keeps count. The cores know nothing of it, and a
 * replica to which nothing happened costs three comparisons. One write per group at a time is timed, so that the
 * clock is not read for each.
 */
export class Witness {
  electionsStarted = 0;
  electionsWon = 0;
  /** A replica learned of a leader that it did not have before, itself included. */
  leaderChanges = 0;
  /** How long replicas knew no leader, ms. */
  readonly electionMs: Histogram = new Histogram();
  /** From the log of the leader to the commit by a majority, ms. */
  readonly commitMs: Histogram = new Histogram();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  look(raft: RaftNode, seen: Sighting): void {
    const { role } = raft;
    if (role !== seen.role || raft.term !== seen.term || raft.leaderId !== seen.leaderId) {
      this.#changed(raft, seen);
    }
    if (role === 'leader') this.#timeCommit(raft, seen);
  }

  #changed(raft: RaftNode, seen: Sighting): void {
    const { role, term, leaderId, lastIndex, commitIndex } = raft;
    const now = this.#clock.monoMs();
    seen.changedAt = now;
    seen.leaderlessAt ??= now;
    if (leaderId === 0 && seen.leaderId !== 0) seen.leaderlessAt = now;
    if (leaderId !== 0) {
      if (term !== seen.ledTerm) this.leaderChanges++;
      seen.ledTerm = term;
      if (seen.leaderId === 0) this.electionMs.observe(now - seen.leaderlessAt);
    }
    if (isCampaigning(role) && !isCampaigning(seen.role)) this.electionsStarted++;
    if (role === 'leader') this.electionsWon++;
    seen.role = role;
    seen.term = term;
    seen.leaderId = leaderId;
    // Its write may be replaced by that of another leader.
    seen.timedIndex = 0;
    if (seen.transitions.length === TRANSITIONS_MAX) seen.transitions.shift();
    seen.transitions.push({ atMs: this.#clock.wallMs(), role, term, leaderId, lastIndex, commitIndex });
  }

  #timeCommit(raft: RaftNode, seen: Sighting): void {
    const { commitIndex } = raft;
    if (seen.timedIndex !== 0) {
      if (commitIndex < seen.timedIndex) return;
      this.commitMs.observe(this.#clock.monoMs() - seen.timedAt);
      seen.timedIndex = 0;
    }
    const { lastIndex } = raft;
    if (lastIndex === commitIndex) return;
    seen.timedIndex = lastIndex;
    seen.timedAt = this.#clock.monoMs();
  }
}

function isCampaigning(role: Role): boolean {
  return role === 'pre-candidate' || role === 'candidate';
}
