import { Reader, type Writer } from '@flotilla/base';
import { readResult, Status, waitDelays } from '@flotilla/wire';

/**
 * Answers commands that the leader has refused with `throttled` and the given delays, which are by position. Apply cannot tell them
 * from writes that a move throttles, or from transactions that meet a lock. The results begin at `resultsAt`.
 */
export function markThrottled(replies: Writer, resultsAt: number, delays: ReadonlyMap<number, number>): void {
  const from = new Reader(replies.bytes.subarray(resultsAt, replies.length));
  for (let position = 0; from.remaining > 0; position++) {
    const result = readResult(from);
    const isWait =
      result.status === Status.throttled ||
      (result.status === Status.notReady && result.retryAfterMs === waitDelays.locked);
    const delayMs = delays.get(position);
    if (!isWait || delayMs === undefined) continue;
    // Both results consist of the status and the delay.
    const at = replies.length - from.remaining - 3;
    replies.bytes[at] = Status.throttled;
    replies.patchU16(at + 1, delayMs);
  }
}
