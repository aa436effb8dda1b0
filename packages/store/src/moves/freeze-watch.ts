import type { GroupName, StoreId } from '@flotilla/base';
import { AskKind, type FrozenFacts, Verdict } from '@flotilla/wire';
import type { MoveCalls } from './move-calls.ts';
import { groupOf, type MoveOrder } from './move-order.ts';
import type { MoveWorld } from './move-world.ts';

/** Minimum interval between polls, across all waiting moves. */
const QUESTION_MS = 50;
/** Minimum interval between polls for the same move. */
const AGAIN_MS = 1_000;

/** What polling has learned about the source of one waiting move. */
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
 * Polls the sources of moves that await admission, to find any that are frozen. This prevents the following:
 *
 * 1. A copy fails its digest check after the freeze and is dropped, so the target has no trace of the move.
 * 2. The target's leader fails, and its successor admits other moves.
 * 3. The shard stays unavailable until one of those moves ends.
 */
export class FreezeWatch {
  readonly #world: MoveWorld;
  readonly #calls: MoveCalls;
  #nextAtMs = 0;

  constructor(world: MoveWorld, calls: MoveCalls) {
    this.#world = world;
    this.#calls = calls;
  }

  /** Polls the least recently polled move, if it is due. */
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
    // Rotate through the replicas: one that is partitioned from its leader never learns of the freeze.
    const place = inReach[sight.questions++ % inReach.length];
    if (place !== undefined) this.#ask(place.storeId, source, { order, sight }, 0);
  }

  /**
   * Only a request for changes within the export reports a freeze. The first response says where the export
   * starts.
   */
  #ask(storeId: StoreId, source: GroupName, waiting: Waiting, from: number): void {
    const { moveId, shard } = waiting.order;
    this.#calls.ask(storeId, source, { kind: AskKind.changes, moveId, shard, from, bytesMax: 0 }, (reply) => {
      if (reply?.verdict === Verdict.changes) waiting.sight.frozen ??= reply.frozen;
      if (reply?.verdict === Verdict.gone && reply.r0 > from) this.#ask(storeId, source, waiting, reply.r0);
    });
  }
}
