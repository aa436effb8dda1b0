import { Histogram, type RaftId } from '@flotilla/base';
import type { Clock } from '@flotilla/ports';
import type { RaftNode, Role } from '@flotilla/raft';
import { TRANSITIONS_MAX, type Transition } from '@flotilla/wire';

/** The last observed Raft state of one replica. */
export class ObservedState {
  role: Role = 'follower';
  term = 0;
  leaderId: RaftId = 0;
  /** When the role, term or leader last changed, on the monotonic clock. */
  changedAt = 0;
  /** The last term with a known leader. Rediscovering that leader is not a leader change. */
  ledTerm = 0;
  /** Since when no leader is known, on the monotonic clock; undefined before the first observation. */
  leaderlessAt: number | undefined;
  /** The write that is being timed, and since when; 0 for none. */
  timedIndex = 0;
  timedAt = 0;
  /** The newest transitions, oldest first. */
  readonly transitions: Transition[] = [];
}

/**
 * Derives election and commit stats by observing the Raft cores once per pass. An unchanged replica costs
 * three comparisons. Only one write per group is timed at once, to avoid a clock read for each.
 */
export class StateObserver {
  electionsStarted = 0;
  electionsWon = 0;
  /** How often a replica learned of a new leader, including itself. */
  leaderChanges = 0;
  /** How long replicas knew no leader, ms. */
  readonly electionMs: Histogram = new Histogram();
  /** Time from the leader's append to the commit by a quorum. */
  readonly commitMs: Histogram = new Histogram();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  observe(raft: RaftNode, seen: ObservedState): void {
    const { role } = raft;
    if (role !== seen.role || raft.term !== seen.term || raft.leaderId !== seen.leaderId) {
      this.#changed(raft, seen);
    }
    if (role === 'leader') this.#timeCommit(raft, seen);
  }

  #changed(raft: RaftNode, seen: ObservedState): void {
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
    // Another leader may overwrite the timed entry.
    seen.timedIndex = 0;
    if (seen.transitions.length === TRANSITIONS_MAX) seen.transitions.shift();
    seen.transitions.push({ atMs: this.#clock.wallMs(), role, term, leaderId, lastIndex, commitIndex });
  }

  #timeCommit(raft: RaftNode, seen: ObservedState): void {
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
