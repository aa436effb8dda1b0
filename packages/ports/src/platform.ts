/** Time and randomness. Pure packages obtain both only through these ports. */

export interface Clock {
  /** Monotonic milliseconds with fractions, from any origin. Leases and deadlines use only this. */
  monoMs(): number;
  /** Milliseconds since the Unix epoch; may jump. Used only for log timestamps and identifiers. */
  wallMs(): number;
}

export type TimerId = number;

export interface Timers {
  /** Calls back once, not before `delayMs` have passed. */
  set(delayMs: number, callback: () => void): TimerId;
  /** Has no effect on a fired or unknown timer. */
  clear(id: TimerId): void;
  /** Calls back once after the events of this event loop turn; used for batching. */
  soon(callback: () => void): void;
}

export interface Random {
  /** Uniform in 0 … 2^32-1. */
  u32(): number;
  /** Uniform in [0, limit), limit up to 2^32. */
  below(limit: number): number;
  /** Returns an independent stream. Streams with different names do not affect each other. */
  fork(name: string): Random;
}
