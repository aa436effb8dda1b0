import type { Replica } from '@flotilla/host';
import { longestRoundTripMs } from '../calls/round-trip.ts';
import type { StoreContext } from '../node/context.ts';

/** The attempt of a restore point. It is below that of every backup, so its hold gives way to theirs. */
export const POINT_ATTEMPT = 0;

/** Delays the proposals of groups while a client looks for one instant of the cluster. Safety does not depend on a hold. */
export class WriteHolds {
  readonly #context: StoreContext;
  readonly #holds = new Map<Replica, { readonly attempt: number; readonly untilMs: number }>();

  constructor(context: StoreContext) {
    this.#context = context;
  }

  has(replica: Replica): boolean {
    return this.#holds.has(replica);
  }

  /** Begins a hold, unless the replica has one. */
  begin(replica: Replica, attempt: number, holdMs: number): void {
    if (this.has(replica)) return;
    const { host, links, now } = this.#context;
    // The slowest group commits its log, and then the client's confirmation travels here.
    this.#holds.set(replica, { attempt, untilMs: now() + holdMs + 2 * longestRoundTripMs(links) });
    host.holdProposals(replica);
  }

  /** Ends the replica's hold, unless it belongs to a later attempt. */
  release(replica: Replica, attempt: number): void {
    const hold = this.#holds.get(replica);
    if (hold === undefined || hold.attempt > attempt) return;
    this.#holds.delete(replica);
    this.#context.host.releaseProposals(replica);
  }

  /** Ends the holds of clients that have not confirmed in time. */
  tick(): void {
    for (const [replica, { attempt, untilMs }] of this.#holds) {
      if (this.#context.now() >= untilMs) this.release(replica, attempt);
    }
  }
}
