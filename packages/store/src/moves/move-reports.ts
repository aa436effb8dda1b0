import type { InternalCommand } from '../admin/changes.ts';
import type { MoveContext } from './context.ts';
import { moveKey } from './move-order.ts';
import type { MoveName } from './target/chunks.ts';

/** Maximum number of moves per command. */
const MOVES_MAX = 500;
/** How long to wait for the config that reflects an accepted report before resending it. */
const SETTLE_MS = 500;

export type ReportKind = 'done' | 'cancelled' | 'tooLate';

/** Reports move outcomes to the controller, one batch at a time, until a config reflects them. */
export class MoveReports {
  readonly #context: MoveContext;
  readonly #kind: ReportKind;
  /** Accepted reports, with the time at which each may be resent. */
  readonly #reported = new Map<string, number>();
  #isInFlight = false;

  constructor(context: MoveContext, kind: ReportKind) {
    this.#context = context;
    this.#kind = kind;
  }

  /**
   * Reports outcomes of moves to the controller. `moves` lists all outcomes that the latest config does not reflect
   * yet.
   */
  report(moves: readonly MoveName[]): void {
    const nowMs = this.#context.now();
    for (const [key, untilMs] of [...this.#reported]) if (nowMs >= untilMs) this.#reported.delete(key);
    if (this.#isInFlight) return;
    const due = moves.filter((move) => !this.#reported.has(moveKey(move))).slice(0, MOVES_MAX);
    if (due.length === 0) return;
    this.#isInFlight = true;
    this.#context.command(this.#command(due), (reply) => {
      this.#isInFlight = false;
      if (reply.ok)
        for (const move of due) this.#reported.set(moveKey(move), this.#context.now() + SETTLE_MS);
    });
  }

  #command(moves: readonly MoveName[]): InternalCommand {
    return { kind: this.#kind, moves: moves.map(({ shard, moveId }) => ({ shard, moveId })) };
  }
}
