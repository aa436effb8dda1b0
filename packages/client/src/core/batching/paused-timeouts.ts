import type { Operation } from '../operations/operation.ts';
import type { Lane } from '../routing/group.ts';
import type { Batch } from './batch.ts';
import type { DispatchContext } from './dispatch-context.ts';

/** A bulk call has megabytes in flight, so its timeout does not count the time that a slow network needs for them. */

function mayPause({ settings }: DispatchContext, operation: Operation): boolean {
  return settings.waitForTransfers === true || operation.waitsForTransfers();
}

/** Whether the timeout of an operation that is queued in the lane is paused. */
export function isTimeoutPaused(dispatcher: DispatchContext, lane: Lane, operation: Operation): boolean {
  return mayPause(dispatcher, operation) && lane.link?.isCongested === true;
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
  for (const { link, list } of batches) if (link.isCongested) list.forEach(extend);
  for (const { link, retries, fresh } of lanes) {
    if (link?.isCongested !== true) continue;
    retries.each(extend);
    fresh.each(extend);
  }
}
