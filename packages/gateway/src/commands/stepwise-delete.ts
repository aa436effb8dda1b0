import { plural } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { toBytes } from '../binary.ts';
import { failureReply, UnknownOutcome } from '../execution/failures.ts';
import { limits } from '../limits.ts';
import type { Reply, ReplyError } from '../resp/reply.ts';

/**
 * Deletes stored keys without a transaction, and replies with the number that existed. It stops after a step with a
 * failure. Unlike `deleteMany`, it awaits every delete of that step, so it can tell when nothing has changed.
 */
export async function deleteInSteps(db: Db, keys: readonly string[]): Promise<Reply> {
  let deleted = 0;
  for (let at = 0; at < keys.length; at += limits.deleteStepKeys) {
    const step = keys.slice(at, at + limits.deleteStepKeys);
    let failure: ReplyError | undefined;
    for (const result of await Promise.allSettled(step.map(async (key) => db.delete(toBytes(key))))) {
      if (result.status === 'fulfilled') deleted += result.value.version > 0 ? 1 : 0;
      else if (!(failure instanceof UnknownOutcome)) failure = failureReply(result.reason, true);
    }
    if (failure === undefined) continue;
    if (deleted === 0) return failure;
    return new UnknownOutcome(
      `UNKNOWN the command deleted ${plural(deleted, 'key')}, and stopped at one that failed: ${failure.message}`,
    );
  }
  return deleted;
}
