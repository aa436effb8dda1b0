import { Reader, type Writer } from '@flotilla/base';
import { readResult, Status, waitDelays } from '@flotilla/wire';

/**
 * Answers the commands that a reservation has refused with `throttled` and the delay of a lock, because it usually ends as
 * soon. Apply cannot tell them from writes that a move throttles, or from transactions that meet a lock. The results begin at `resultsAt`.
 */
export function markReserved(replies: Writer, resultsAt: number, positions: ReadonlySet<number>): void {
  const from = new Reader(replies.bytes.subarray(resultsAt, replies.length));
  for (let position = 0; from.remaining > 0; position++) {
    const result = readResult(from);
    const isWait =
      result.status === Status.throttled ||
      (result.status === Status.notReady && result.retryAfterMs === waitDelays.locked);
    if (!isWait || !positions.has(position)) continue;
    // Both results consist of the status and the delay.
    const at = replies.length - from.remaining - 3;
    replies.bytes[at] = Status.throttled;
    replies.patchU16(at + 1, waitDelays.locked);
  }
}
