import { binaryText } from '@flotilla/base';
import { MARKER_ID, queuePrefixOf, workerSigns } from '@flotilla/client/internal/queue-keys';
import { isLockKey } from '@flotilla/wire';

/** The records that `load` and `restore --prefix` do not copy as they do the others. */

/** Either choice can be wrong for the application, so the operator makes it (docs/internals/backups.md#work-queues). */
export const QUEUE_CHOICE: string =
  'Add --queues or --skip-queues. ' +
  'With --queues, the jobs that were completed since the copy was made run again, and repeat their effects outside the keys that are reset. ' +
  'With --skip-queues, those jobs do not run again, and their effects on the keys that are reset are lost';

/** The marker of an unfinished restore is neither copied nor deleted. */
export function isMarkerRecord(key: Uint8Array): boolean {
  const queue = queuePrefixOf(key);
  return (
    queue !== undefined &&
    binaryText(key.subarray(queue.length)).replace(/^(?:r|w|t\/\d+)\//, '') === MARKER_ID
  );
}

/**
 * Returns why a record is not copied, if it is not. A lock would replace that of its current holder, and the record of a
 * running job would look like a worker. Both always expire. `includes` selects the queues that are copied, by their prefixes.
 */
export function skipReason(
  key: Uint8Array,
  expires: boolean,
  includes: (queue: Uint8Array) => boolean,
): 'locks' | 'queueRecords' | undefined {
  if (isLockKey(key, expires)) return 'locks';
  const queue = queuePrefixOf(key);
  if (queue === undefined) return undefined;
  if (!includes(queue)) return 'queueRecords';
  return expires && binaryText(key.subarray(queue.length)).startsWith(workerSigns.runningPrefix)
    ? 'locks'
    : undefined;
}
