import { AskKind, type GroupRecord, MoveStep, Verdict } from '@flotilla/wire';
import type { MoveCalls } from './move-calls.ts';
import type { MoveOrder } from './move-order.ts';

/** The source expires a limit after five seconds. */
const REPEAT_MS = 2_000;

/** Periodically requests that the source's leader throttle writes to one shard. */
export class WriterBrake {
  readonly #calls: MoveCalls;
  #nextMs: number = Number.NEGATIVE_INFINITY;
  /** The store that received the last request does not lead the source. */
  #isLost = false;

  constructor(calls: MoveCalls) {
    this.#calls = calls;
  }

  get isOn(): boolean {
    return this.#nextMs !== Number.NEGATIVE_INFINITY;
  }

  /** Must be called repeatedly for as long as the limit is needed. */
  hold(source: GroupRecord, order: MoveOrder, bytesPerSecond: number, nowMs: number): void {
    if (nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + REPEAT_MS;
    const { moveId, shard, epoch } = order;
    const leader = this.#isLost ? undefined : this.#calls.leaderOf(source);
    if (leader === undefined) {
      // Sending a step discovers the leader. This one is a no-op because the export is already open.
      this.#calls.step(source, { step: MoveStep.beginExport, moveId, shard, epoch }, () => {
        this.#isLost = false;
        this.#nextMs = 0;
      });
      return;
    }
    const question = { kind: AskKind.throttle, moveId, shard, bytesPerSecond } as const;
    this.#calls.ask(leader, source, question, (reply) => {
      this.#isLost = reply?.verdict !== Verdict.noted;
      if (this.#isLost) this.#nextMs = 0;
    });
  }
}
