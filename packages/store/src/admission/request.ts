import type { Account } from './accounts.ts';
import type { Queued } from './fair-queue.ts';

/** A write's weight is its size plus this much for each command. */
export const COMMAND_WEIGHT = 1_024;

export interface Rejection {
  readonly reason: 'rate-limit' | 'queue-full' | 'queue-delay';
  readonly retryAfterMs: number;
  readonly what: string;
}

export interface Request extends Queued {
  readonly account: Account;
  readonly bytes: number;
  /** No step starts after this time, except for a cleanup. */
  readonly deadlineMs: number;
  /** Answers the request without starting the rest of it. */
  reject(rejection: Rejection): void;
}

/** Reads whose consistency has been established, so that they need nothing but the store's time. */
export interface ReadRequest extends Request {
  /** Makes some progress, and goes on for up to `limitMs`. Returns the cost. */
  resume(limitMs: number): number;
}

export interface WriteRequest extends Request {
  /** Proposes at least one command, and more up to `weightMax`. Returns their weight. */
  propose(weightMax: number): number;
}
