import { Reader, type Writer } from '@flotilla/base';
import { readResult, Status, waitDelays } from '@flotilla/wire';

/**
 * Advises the delay of a lock to the commands that a reservation has refused, because it usually ends as soon. Apply
 * cannot tell them from those that a move throttles. The results begin at `resultsAt`.
 */
export function shortenDelays(replies: Writer, resultsAt: number, positions: ReadonlySet<number>): void {
  const from = new Reader(replies.bytes.subarray(resultsAt, replies.length));
  for (let position = 0; from.remaining > 0; position++) {
    const { status } = readResult(from);
    // The delay is the last field of the result.
    if (status === Status.throttled && positions.has(position))
      replies.patchU16(replies.length - from.remaining - 2, waitDelays.locked);
  }
}
