/**
 * The leader lease for lease-based reads (thesis 6.4.1). After a message from its leader, a member promises
 * not to vote for one election timeout. If all members tick at the same rate, no other leader can be elected
 * for that long after the sending of a heartbeat round that a quorum acknowledges.
 *
 * - The lease starts when the round is sent. Responses may be delayed, and the quorum check can take two
 *   election timeouts to depose a partitioned leader.
 * - It is one tick shorter than the promise, because ticks are not aligned with messages.
 * - Sending TimeoutNow revokes it for the rest of the term, because transfer votes bypass the promise.
 * - A promise survives role and term changes. A restarted node may have forgotten one, so it does not vote
 *   for an election timeout.
 */
export class TickLease {
  #promisedTicks = 0;
  #now = 0;
  #isGivenUp = false;
  /** The first round sent in each tick, kept while it can still support a lease. */
  #sent: { readonly round: number; readonly tick: number }[] = [];

  /** Ticks until this member may vote again. */
  get promisedTicks(): number {
    return this.#promisedTicks;
  }

  /** Renews the promise after a message from the leader or a restart. */
  promise(electionTicks: number): void {
    this.#promisedTicks = electionTicks;
  }

  tick(): void {
    this.#now++;
    if (this.#promisedTicks > 0) this.#promisedTicks--;
  }

  /** Called on a role change. Round 0 stands for the leader's first entry, which commits before any read. */
  reset(): void {
    this.#isGivenUp = false;
    this.#sent = [{ round: 0, tick: this.#now }];
  }

  sent(round: number, electionTicks: number): void {
    if (this.#sent.at(-1)?.tick === this.#now) return;
    this.#sent.push({ round, tick: this.#now });
    if (this.#sent.length > electionTicks) this.#sent.shift();
  }

  giveUp(): void {
    this.#isGivenUp = true;
  }

  /** True if the lease is valid. `round` is the latest round that a quorum acknowledged. */
  holds(round: number, electionTicks: number): boolean {
    const tick = this.#sent.findLast((each) => each.round <= round)?.tick;
    return !this.#isGivenUp && tick !== undefined && this.#now - tick < electionTicks - 1;
  }
}
