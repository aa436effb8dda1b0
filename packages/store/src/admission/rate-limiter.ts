import { TokenBucket } from '@flotilla/base';
import { overtakes, type Urgency, type UserLimits } from '@flotilla/wire';

/** Urgent requests and renewals may each exceed a limit by this fraction. */
const RESERVE = 1 / 4;

/** A budget for operations and one for bytes, each of which holds one second of its rate. */
class Budget {
  readonly #operations: TokenBucket;
  readonly #bytes: TokenBucket;

  constructor({ operationsPerSecond, bytesPerSecond }: UserLimits, fraction: number, nowMs: number) {
    this.#operations = new TokenBucket(fraction * operationsPerSecond, nowMs, fraction * operationsPerSecond);
    this.#bytes = new TokenBucket(fraction * bytesPerSecond, nowMs, fraction * bytesPerSecond);
  }

  debtMs(nowMs: number): number {
    return Math.max(this.#operations.debtMs(nowMs), this.#bytes.debtMs(nowMs));
  }

  take(operations: number, bytes: number): void {
    if (this.#operations.isLimited) this.#operations.take(operations);
    if (this.#bytes.isLimited) this.#bytes.take(bytes);
  }

  refund(operations: number, bytes: number): void {
    this.#operations.refund(operations);
    this.#bytes.refund(bytes);
  }
}

/** Enforces a user's limits on one store. A request of any size passes unless earlier ones have left a debt. */
export class RateLimiter {
  readonly limits: UserLimits;
  readonly #budget: Budget;
  readonly #reserves: { readonly urgent: Budget; readonly renewal: Budget };

  constructor(limits: UserLimits, nowMs: number) {
    this.limits = limits;
    this.#budget = new Budget(limits, 1, nowMs);
    this.#reserves = {
      urgent: new Budget(limits, RESERVE, nowMs),
      renewal: new Budget(limits, RESERVE, nowMs),
    };
  }

  debtMs(nowMs: number): number {
    return this.#budget.debtMs(nowMs);
  }

  /** Charges a request and returns 0, or returns the time after which it would pass. */
  admit(operations: number, bytes: number, urgency: Urgency, nowMs: number): number {
    const usesReserve = overtakes(urgency) && this.#reserves[urgency].debtMs(nowMs) < this.debtMs(nowMs);
    const budget = usesReserve ? this.#reserves[urgency] : this.#budget;
    const debtMs = budget.debtMs(nowMs);
    if (debtMs > 0 && urgency !== 'cleanup') return debtMs;
    budget.take(operations, bytes);
    return 0;
  }

  /** Returns the charge for operations that were not executed, because their retry is charged again. */
  refund(operations: number, bytes: number): void {
    this.#budget.refund(operations, bytes);
  }

  /** Charges the results of a read. */
  takeBytes(bytes: number): void {
    this.#budget.take(0, bytes);
  }

  describe(): string {
    const { operationsPerSecond, bytesPerSecond } = this.limits;
    const rates = [
      operationsPerSecond > 0 && `${operationsPerSecond} operations`,
      bytesPerSecond > 0 && `${bytesPerSecond} bytes`,
    ];
    return `${rates.filter(Boolean).join(' and ')} per second`;
  }
}
