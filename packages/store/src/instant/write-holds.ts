import type { Replica } from '@flotilla/host';
import { longestRoundTripMs } from '../calls/round-trip.ts';
import type { StoreContext } from '../node/context.ts';
import type { StepCall } from './step-call.ts';

/** The attempt of a restore point or a snapshot. It is below that of every backup, so their holds give way to a backup's. */
export const POINT_ATTEMPT = 0;
/** Backups and restore points share one holder. Each snapshot has its own. */
const BACKUPS = '';

interface Hold {
  readonly attempt: number;
  readonly untilMs: number;
  readonly onEnd: (() => void) | undefined;
}

/** A step that waits until the leader has applied its log. */
interface Pause {
  readonly call: StepCall;
  readonly holder: string;
  readonly answer: () => void;
}

/** Delays the proposals of groups while clients look for one instant of the cluster. Safety does not depend on a hold. */
export class WriteHolds {
  readonly #context: StoreContext;
  readonly #holds = new Map<Replica, Map<string, Hold>>();
  readonly #pauses = new Set<Pause>();

  constructor(context: StoreContext) {
    this.#context = context;
  }

  has(replica: Replica, holder: string = BACKUPS): boolean {
    return this.#holds.get(replica)?.has(holder) === true;
  }

  /** Calls `answer` when the leader has applied its log, or the hold has ended. A former leader refuses the call instead. */
  whenSettled(call: StepCall, answer: () => void, holder: string = BACKUPS): void {
    this.#pauses.add({ call, holder, answer });
    this.endTurn();
  }

  endTurn(): void {
    if (this.#pauses.size === 0) return;
    for (const pause of this.#pauses) {
      const { call, holder, answer } = pause;
      const { replica } = call;
      if (replica.broken !== undefined || !replica.isServing) call.refuse({ kind: 'not-leader' });
      else if (hasAppliedAll(replica) || !this.has(replica, holder)) answer();
      else continue;
      this.#pauses.delete(pause);
      call.connection.flush();
    }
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
    this.endTurn();
  }
}

function hasAppliedAll({ proposals, applied, raft }: Replica): boolean {
  return proposals.waiting.length === 0 && applied.index === raft.lastIndex;
}
