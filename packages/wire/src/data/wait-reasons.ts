/**
 * The retry delay, in ms, of each reason for a `notReady` result. The wire carries only the delay, from which clients
 * of every release infer the reason. These values are therefore part of the protocol and cannot be tuned.
 */
export const waitDelays = {
  /** The operation did not fit in the reply, in the entry's work limit or in the store's time. */
  deferred: 0,
  /** The store is fetching the cold values of a read. */
  fetching: 3,
  /** A transaction holds a lock. */
  locked: 5,
  /** The shard has yet to arrive, to split, or to apply an earlier step of a restore. */
  behind: 10,
  /** A command needs a cold value, or the store cannot fetch one for a read now. */
  recalling: 20,
  /** The shard is being restored. */
  restoring: 251,
} as const;

export type WaitReason = keyof typeof waitDelays;

/**
 * The delay of a `notNow` reply to a backup or journal request whose page has a lost cold value. It ends the backup.
 * In replies to other requests, it is an ordinary delay.
 */
export const LOST_VALUE_DELAY_MS = 1_001;

const reasons = new Map<number, WaitReason>(
  Object.entries(waitDelays).map(([reason, delayMs]) => [delayMs, reason as WaitReason]),
);

/** The reason for a `notReady` result. An unknown delay counts as `behind`. */
export function waitReasonOf(retryAfterMs: number): WaitReason {
  return reasons.get(retryAfterMs) ?? 'behind';
}
