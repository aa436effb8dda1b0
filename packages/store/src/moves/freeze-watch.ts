import { AskKind, Verdict } from '@flotilla/wire';
import type { MoveCalls } from './move-calls.ts';
import { groupOf, type MoveOrder } from './move-order.ts';
import type { MoveWorld } from './move-world.ts';

/** One question in so long, however many moves wait; … */
const QUESTION_MS = 100;
/** … about the same move in so long. */
const AGAIN_MS = 1_000;

/** What is known of the source of one move that waits. */
export class SourceSight {
  isFrozen = false;
  /** Where its export begins, if it has told of one. */
  r0 = 0;
  questions = 0;
  askedAtMs: number;

  constructor(nowMs: number) {
    this.askedAtMs = nowMs;
  }
}

interface Waiting {
  readonly order: MoveOrder;
  readonly sight: SourceSight;
}

/**
 * Asks the sources of moves that wait for their turn whether they are frozen. Without it:
 *
 * 1. a copy fails its digest after the freeze, and is dropped: the target looks as if the move had never begun;
 * 2. its leader goes down, and the next one gives the turns to other moves;
 * 3. nobody serves the shard until one of those has ended.
 */
export class FreezeWatch {
  readonly #world: MoveWorld;
  readonly #calls: MoveCalls;
  #nextAtMs = 0;

  constructor(world: MoveWorld, calls: MoveCalls) {
    this.#world = world;
    this.#calls = calls;
  }

  /** Asks about the one whose last question is the oldest, if it is time. */
  look(waiting: readonly Waiting[]): void {
    const nowMs = this.#world.now();
    if (waiting.length === 0 || nowMs < this.#nextAtMs) return;
    const { order, sight } = waiting.reduce((oldest, each) =>
      each.sight.askedAtMs < oldest.sight.askedAtMs ? each : oldest,
    );
    if (nowMs < sight.askedAtMs + AGAIN_MS) return;
    this.#nextAtMs = nowMs + QUESTION_MS;
    sight.askedAtMs = nowMs;
    const source = groupOf(this.#world.config(), order.source);
    // All replicas in turn: one that is cut off never hears of the freeze.
    const place = source?.replicas[sight.questions++ % source.replicas.length];
    if (source === undefined || place === undefined) return;
    const { moveId, shard } = order;
    const question = { kind: AskKind.changes, moveId, shard, from: sight.r0, bytesMax: 0 } as const;
    this.#calls.ask(place.storeId, source, question, (reply) => {
      if (reply?.verdict === Verdict.gone) sight.r0 = reply.r0;
      if (reply?.verdict === Verdict.changes && reply.frozen !== undefined) sight.isFrozen = true;
    });
  }
}
