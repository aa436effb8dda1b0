import { type Db, DeadlineError } from '@flotilla/client';
import { toBytes } from '../binary.ts';
import { limits } from '../limits.ts';
import { checkResultSize, TooLarge } from '../resp/reply.ts';
import { Access, type Operation } from './working-set.ts';

/** Short, because the command has already used its timeout. */
const SIZES_TIMEOUT_MS = 1000;

/**
 * A read can reach its deadline before it has fetched enough to exceed the limit of a result. Returns that limit's error in
 * this case, because a retry would never succeed, and otherwise the given one. Asking for the sizes first would slow all reads.
 */
export async function causeOfFailure(db: Db, { keys, access }: Operation, error: unknown): Promise<unknown> {
  const mayBeOversized = access === Access.value && keys.length * limits.valueBytes > limits.resultBytes;
  if (!(error instanceof DeadlineError && mayBeOversized)) return error;
  try {
    const sizes = await Promise.all(
      keys.map((key) => db.valueSize(toBytes(key), { timeout: SIZES_TIMEOUT_MS })),
    );
    checkResultSize(sizes.reduce<number>((sum, size = 0) => sum + size, 0));
  } catch (cause) {
    if (cause instanceof TooLarge) return cause;
  }
  return error;
}
