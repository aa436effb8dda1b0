import type { StoreId } from '@flotilla/base';
import type { Host, Replica } from '@flotilla/host';
import type { ReplicaAudit } from './replica-audit.ts';

/** The rounds in which a store may transfer a leadership by itself, which interrupts nothing. */
const GRACE_ROUNDS = 5;
/** Limits the interruptions of a group in which the election fails. */
const RETRY_ROUNDS = 60;

/** Causes an election in a group whose leader stays although there is a proof against its store. */
export class FaultyLeaders {
  readonly #host: Host;
  /** The rounds in which the replica has followed a faulty leader, counted again from zero for each attempt. */
  readonly #rounds = new WeakMap<Replica, number>();

  constructor(host: Host) {
    this.#host = host;
  }

  round(audit: ReplicaAudit, faulty: ReadonlySet<StoreId>, responsive: ReadonlySet<StoreId>): void {
    const { replica } = audit;
    if (replica.isLeader || !faulty.has(replica.leaderStore() ?? '')) return;
    const isAvailable = (raftId: number): boolean => {
      const storeId = replica.storeOf(raftId) ?? '';
      if (faulty.has(storeId)) return false;
      return raftId === replica.raftId || (responsive.has(storeId) && audit.isUpToDate(raftId));
    };
    const hasQuorum = replica
      .voterSets()
      .every((voters) => voters.length === 0 || 2 * voters.filter(isAvailable).length > voters.length);
    const rounds = (this.#rounds.get(replica) ?? 0) + 1;
    // Followers must act together. They begin to count together, when the quorum returns.
    if (rounds <= GRACE_ROUNDS && !hasQuorum) {
      this.#rounds.delete(replica);
      return;
    }
    this.#rounds.set(replica, rounds % RETRY_ROUNDS);
    if (rounds === GRACE_ROUNDS) this.#host.ignoreLeader(replica);
  }
}
