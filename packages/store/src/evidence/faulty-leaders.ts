import type { StoreId } from '@flotilla/base';
import type { Host, Replica } from '@flotilla/host';
import type { ReplicaAudit } from './replica-audit.ts';

/** The rounds in which a store may transfer a leadership by itself, which interrupts nothing. */
const GRACE_ROUNDS = 5;
/** Limits the interruptions of a group in which the election fails. */
const RETRY_MS = 60_000;

/** Causes an election in a group whose leader stays although there is a proof against its store. */
export class FaultyLeaders {
  readonly #host: Host;
  readonly #logTime: () => number;
  /** The rounds in which the replica has followed a faulty leader, and the retry interval of the last one. */
  readonly #following = new WeakMap<Replica, { readonly rounds: number; readonly interval: number }>();

  constructor(host: Host, logTime: () => number) {
    this.#logTime = logTime;
    this.#host = host;
  }

  round(audit: ReplicaAudit, faulty: ReadonlySet<StoreId>, responsive: ReadonlySet<StoreId>): void {
    const { replica } = audit;
    const leader = replica.leaderStore();
    if (replica.raft.leaderId === 0 || leader === undefined) return;
    if (replica.isLeader || !faulty.has(leader)) {
      this.#following.delete(replica);
      return;
    }
    const isAvailable = (raftId: number): boolean => {
      const storeId = replica.storeOf(raftId) ?? '';
      if (faulty.has(storeId)) return false;
      return raftId === replica.raftId || (responsive.has(storeId) && audit.isUpToDate(raftId));
    };
    const hasQuorum = replica
      .voterSets()
      .every((voters) => voters.length === 0 || 2 * voters.filter(isAvailable).length > voters.length);
    const before = this.#following.get(replica);
    const rounds = (before?.rounds ?? 0) + 1;
    // Followers must act together. They begin to count together, when the quorum returns.
    if (rounds <= GRACE_ROUNDS && !hasQuorum) {
      this.#following.delete(replica);
      return;
    }
    // Their counts can still differ, so they repeat the attempt by the log time, which they share.
    const interval = Math.floor(this.#logTime() / RETRY_MS);
    this.#following.set(replica, { rounds, interval });
    const isRetry = rounds > GRACE_ROUNDS && interval !== before?.interval;
    if (rounds === GRACE_ROUNDS || (isRetry && hasQuorum)) this.#host.ignoreLeader(replica);
  }
}
