import type { GroupName, StoreId } from '@flotilla/base';
import { AskKind, type FrozenFacts, Verdict } from '@flotilla/wire';
import type { MoveCalls } from './move-calls.ts';
import { groupOf, type MoveOrder } from './move-order.ts';
import type { MoveWorld } from './move-world.ts';

/** One move is asked about in so long, however many wait; … */
const QUESTION_MS = 50;
/** … the same one in so long. */
const AGAIN_MS = 1_000;

/** What is known of the source of one move that waits. */
export class SourceSight {
  frozen: FrozenFacts | undefined;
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
    if (source === undefined) return;
    const { storeId: own, links } = this.#world;
    const inReach = source.replicas.filter(({ storeId }) => storeId === own || links.isUp(storeId));
    // All of them in turn: one that is cut off from its leader never hears of the freeze.
    const place = inReach[sight.questions++ % inReach.length];
    if (place !== undefined) this.#ask(place.storeId, source, { order, sight }, 0);
  }

  /** Only a question for changes tells of a freeze, and only from where the export begins, which the first answer says. */
  #ask(storeId: StoreId, source: GroupName, waiting: Waiting, from: number): void {
    const { moveId, shard } = waiting.order;
    this.#calls.ask(storeId, source, { kind: AskKind.changes, moveId, shard, from, bytesMax: 0 }, (reply) => {
      if (reply?.verdict === Verdict.changes) waiting.sight.frozen ??= reply.frozen;
      if (reply?.verdict === Verdict.gone && reply.r0 > from) this.#ask(storeId, source, waiting, reply.r0);
    });
  }
}
