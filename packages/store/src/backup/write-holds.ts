import type { Replica } from '@flotilla/host';
import { longestRoundTripMs } from '../calls/round-trip.ts';
import type { StoreContext } from '../node/context.ts';

/** The attempt of a restore point or a snapshot. It is below that of every backup, so their holds give way to a backup's. */
export const POINT_ATTEMPT = 0;
/** Backups and restore points share one holder. Each snapshot has its own. */
const BACKUPS = '';

interface Hold {
  readonly attempt: number;
  readonly untilMs: number;
  readonly onEnd: (() => void) | undefined;
}

/** Delays the proposals of groups while clients look for one instant of the cluster. Safety does not depend on a hold. */
export class WriteHolds {
  readonly #context: StoreContext;
  readonly #holds = new Map<Replica, Map<string, Hold>>();

  constructor(context: StoreContext) {
    this.#context = context;
  }

  has(replica: Replica, holder: string = BACKUPS): boolean {
    return this.#holds.get(replica)?.has(holder) === true;
  }

  /** Whether waiting no longer helps the holder, because the replica has applied its log or the hold has ended. */
  hasSettled(replica: Replica, holder: string = BACKUPS): boolean {
    const { proposals, applied, raft } = replica;
    return (proposals.waiting.length === 0 && applied.index === raft.lastIndex) || !this.has(replica, holder);
  }

  /** Begins a hold, unless the holder has one. */
  begin(
    replica: Replica,
    attempt: number,
    holdMs: number,
    holder: string = BACKUPS,
    onEnd?: () => void,
  ): void {
    if (this.has(replica, holder)) return;
    const { host, links, now } = this.#context;
    // The slowest group commits its log, and then the client's confirmation travels here.
    const hold = { attempt, untilMs: now() + holdMs + 2 * longestRoundTripMs(links), onEnd };
    this.#holds.set(replica, (this.#holds.get(replica) ?? new Map<string, Hold>()).set(holder, hold));
    host.holdProposals(replica);
    host.tickAfter();
  }

  /** Ends the holder's hold, unless it belongs to a later attempt. */
  release(replica: Replica, attempt: number, holder: string = BACKUPS): void {
    const holds = this.#holds.get(replica);
    const hold = holds?.get(holder);
    if (holds === undefined || hold === undefined || hold.attempt > attempt) return;
    holds.delete(holder);
    hold.onEnd?.();
    if (holds.size > 0) return;
    this.#holds.delete(replica);
    this.#context.host.releaseProposals(replica);
  }

  /** Ends the holds of all holders up to a backup's attempt. Its next entry would otherwise wait behind its own hold. */
  releaseAll(replica: Replica, attempt: number): void {
    for (const holder of this.#holds.get(replica)?.keys() ?? []) this.release(replica, attempt, holder);
  }

  /** Ends the holds of clients that have not confirmed in time. */
  tick(): void {
    for (const [replica, holds] of this.#holds) {
      for (const [holder, { attempt, untilMs }] of holds)
        if (this.#context.now() >= untilMs) this.release(replica, attempt, holder);
    }
    if (this.#holds.size > 0) this.#context.host.tickAfter();
  }
}
