import { CopyRequestKind, type GroupRecord, MoveReplyStatus, MoveStep } from '@flotilla/wire';
import type { MoveCalls } from '../move-calls.ts';
import type { MoveOrder } from '../move-order.ts';

/** The source expires a limit after five seconds. */
const REPEAT_MS = 2_000;

/** Periodically requests that the source's leader throttle writes to one shard. */
export class ThrottleRequester {
  readonly #calls: MoveCalls;
  #nextMs: number = Number.NEGATIVE_INFINITY;
  /** The store that received the last request does not lead the source. */
  #isLeaderStale = false;

  constructor(calls: MoveCalls) {
    this.#calls = calls;
  }

  get isOn(): boolean {
    return this.#nextMs !== Number.NEGATIVE_INFINITY;
  }

  /** Asks the source to limit the shard's writes. It must be called repeatedly for as long as the limit is needed. */
  renew(source: GroupRecord, order: MoveOrder, bytesPerSecond: number, nowMs: number): void {
    if (nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + REPEAT_MS;
    const { moveId, shard, epoch } = order;
    const leader = this.#isLeaderStale ? undefined : this.#calls.leaderOf(source);
    if (leader === undefined) {
      // Sending a step discovers the leader. This one is a no-op because the export is already open.
      this.#calls.step(source, { step: MoveStep.beginExport, moveId, shard, epoch }, () => {
        this.#isLeaderStale = false;
        this.#nextMs = 0;
      });
      return;
    }
    const request = { kind: CopyRequestKind.throttle, moveId, shard, bytesPerSecond } as const;
    this.#calls.ask(leader, source, request, (reply) => {
      this.#isLeaderStale = reply?.verdict !== MoveReplyStatus.noted;
      if (this.#isLeaderStale) this.#nextMs = 0;
    });
  }
}
