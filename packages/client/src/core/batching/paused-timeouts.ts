import type { Link } from '../connection/link.ts';
import type { Operation } from '../operations/operation.ts';
import type { Lane } from '../routing/group.ts';
import type { Batch } from './batch.ts';
import type { DispatchContext } from './dispatch-context.ts';

/** A bulk call has megabytes in flight, so its timeout does not count the time that a slow network needs for them. */

function mayPause({ settings }: DispatchContext, operation: Operation): boolean {
  return settings.waitForTransfers === true || operation.waitsForTransfers();
}

/** A lane that has found no leader for a whole timeout waits for its group, however busy other calls keep the connection. */
function waitsForNetwork({ settings }: DispatchContext, { refused }: Lane, link: Link | undefined): boolean {
  return (
    link?.isCongested === true &&
    (refused === undefined || refused.lastMs - refused.firstMs < settings.timeoutMs)
  );
}

/** Whether the timeout of an operation that is queued in the lane is paused. */
export function isTimeoutPaused(dispatcher: DispatchContext, lane: Lane, operation: Operation): boolean {
  return mayPause(dispatcher, operation) && waitsForNetwork(dispatcher, lane, lane.link);
}

/** Adds `elapsedMs` to the deadlines of the calls and operations whose timeouts are paused. */
export function extendDeadlines(
  dispatcher: DispatchContext,
  batches: Iterable<Batch>,
  lanes: Iterable<Lane>,
  elapsedMs: number,
): void {
  const { links } = dispatcher;
  if (links.isCongested) links.congestedMs += elapsedMs;
  const extend = (operation: Operation): void => {
    if (mayPause(dispatcher, operation)) operation.deadlineMs += elapsedMs;
  };
  for (const { lane, link, list } of batches)
    if (waitsForNetwork(dispatcher, lane, link)) list.forEach(extend);
  for (const lane of lanes) {
    if (!waitsForNetwork(dispatcher, lane, lane.link)) continue;
    lane.retries.each(extend);
    lane.fresh.each(extend);
  }
}
