import type { InternalCommand } from '../admin/changes.ts';
import { moveKey } from './move-order.ts';
import type { MoveWorld } from './move-world.ts';
import type { MoveName } from './pieces.ts';

/** Maximum number of moves per command. */
const MOVES_MAX = 500;
/** How long to wait for the config that reflects an accepted report before resending it. */
const SETTLE_MS = 500;

export type ReportKind = 'done' | 'cancelled' | 'tooLate';

/** Reports move outcomes to the controller, one batch at a time, until a config reflects them. */
export class MoveReports {
  readonly #world: MoveWorld;
  readonly #kind: ReportKind;
  /** Accepted reports, with the time at which each may be resent. */
  readonly #told = new Map<string, number>();
  #isOpen = false;

  constructor(world: MoveWorld, kind: ReportKind) {
    this.#world = world;
    this.#kind = kind;
  }

  /** `moves` lists all outcomes that the latest config does not reflect yet. */
  tell(moves: readonly MoveName[]): void {
    const nowMs = this.#world.now();
    for (const [key, untilMs] of [...this.#told]) if (nowMs >= untilMs) this.#told.delete(key);
    if (this.#isOpen) return;
    const due = moves.filter((move) => !this.#told.has(moveKey(move))).slice(0, MOVES_MAX);
    if (due.length === 0) return;
    this.#isOpen = true;
    this.#world.command(this.#command(due), (reply) => {
      this.#isOpen = false;
      if (reply.ok) for (const move of due) this.#told.set(moveKey(move), this.#world.now() + SETTLE_MS);
    });
  }

  #command(moves: readonly MoveName[]): InternalCommand {
    return { kind: this.#kind, moves: moves.map(({ shard, moveId }) => ({ shard, moveId })) };
  }
}
