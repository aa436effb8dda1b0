import type { GroupName, StoreId } from '@flotilla/base';
import { CopyRequestKind, type FrozenState, MoveReplyStatus } from '@flotilla/wire';
import type { MoveContext } from '../context.ts';
import type { MoveCalls } from '../move-calls.ts';
import { groupOf, type MoveOrder } from '../move-order.ts';

/** Minimum interval between polls, across all waiting moves. */
const POLL_MS = 50;
/** Minimum interval between polls for the same move. */
const REPOLL_MS = 1_000;

/** What polling has learned about the source of one waiting move. */
export class SourceProbe {
  frozen: FrozenState | undefined;
  polls = 0;
  polledAtMs: number;

  constructor(nowMs: number) {
    this.polledAtMs = nowMs;
  }
}

interface Waiting {
  readonly order: MoveOrder;
  readonly probe: SourceProbe;
}

/**
 * Polls the sources of moves that await admission, to find any that are frozen. This prevents the following:
 *
 * 1. A copy fails its digest check after the freeze and is dropped, so the target has no trace of the move.
 * 2. The target's leader fails, and its successor admits other moves.
 * 3. The shard stays unavailable until one of those moves ends.
 */
export class FreezeWatch {
  readonly #context: MoveContext;
  readonly #calls: MoveCalls;
  #nextAtMs = 0;

  constructor(context: MoveContext, calls: MoveCalls) {
    this.#context = context;
    this.#calls = calls;
  }

  /** Polls the least recently polled move, if it is due. */
  poll(waiting: readonly Waiting[]): void {
    const nowMs = this.#context.now();
    if (waiting.length === 0 || nowMs < this.#nextAtMs) return;
    const { order, probe } = waiting.reduce((oldest, each) =>
      each.probe.polledAtMs < oldest.probe.polledAtMs ? each : oldest,
    );
    if (nowMs < probe.polledAtMs + REPOLL_MS) return;
    this.#nextAtMs = nowMs + POLL_MS;
    probe.polledAtMs = nowMs;
    const source = groupOf(this.#context.config(), order.source);
    if (source === undefined) return;
    const { storeId: own, links } = this.#context;
    const reachable = source.replicas.filter(({ storeId }) => storeId === own || links.isUp(storeId));
    // Rotate through the replicas: one that is partitioned from its leader never learns of the freeze.
    const place = reachable[probe.polls++ % reachable.length];
    if (place !== undefined) this.#request(place.storeId, source, { order, probe }, 0);
  }

  /**
   * Asks the source whether it is frozen. Only a request for changes within the export reports a freeze. The first
   * response says where the export starts.
   */
  #request(storeId: StoreId, source: GroupName, waiting: Waiting, from: number): void {
    const { moveId, shard } = waiting.order;
    this.#calls.ask(
      storeId,
      source,
      { kind: CopyRequestKind.changes, moveId, shard, from, bytesMax: 0 },
      (reply) => {
        if (reply?.verdict === MoveReplyStatus.changes) waiting.probe.frozen ??= reply.frozen;
        if (reply?.verdict === MoveReplyStatus.gone && reply.r0 > from)
          this.#request(storeId, source, waiting, reply.r0);
      },
    );
  }
}
