import { FlotillaError } from '@flotilla/base';
import { DeleteRange } from '../core/index.ts';
import { InvalidArgumentError } from '../errors.ts';
import { isLockKey } from '../leases/lock-key.ts';
import { adviceByName, checkOptions, type OptionRules } from '../options/check.ts';
import { callOptions, PREVIEWS, rangeAdvice, rangeOptions, suggestRange } from '../options/rules.ts';
import { CONDITIONS } from '../options/write.ts';
import { type CallOptions, runToEnd, timeoutOf } from '../promise-operations.ts';
import type { RangeOptions } from '../values.ts';
import { deleteMany } from './many-keys.ts';
import { scanKeys } from './ranges.ts';
import type { Scope } from './scope.ts';

/** The options of `deleteRange`. */
export interface DeleteRangeOptions extends RangeOptions, CallOptions {
  /** Keeps the locks, elections and request IDs of all namespaces. This is slower, because the keys are deleted by name. */
  readonly keepLocks?: boolean;
}

const deleteRangeRules: OptionRules<DeleteRangeOptions> = {
  options: { ...rangeOptions, keepLocks: 'boolean', ...callOptions },
  advice: adviceByName({
    ...rangeAdvice,
    'it deletes every key in the range; select keys with keys() and call deleteMany()': `limit count take after gt offset skip cursor except exclude ${CONDITIONS}`,
    'call count() to see how many keys it would delete': PREVIEWS,
  }),
  suggest: suggestRange,
};

const KEYS_PER_STEP = 4096;

/** Returns the number of deleted records. */
export async function deleteRange(scope: Scope, options: DeleteRangeOptions): Promise<number> {
  checkOptions('deleteRange', options, deleteRangeRules);
  if (options.prefix === undefined && options.from === undefined && options.to === undefined) {
    throw new InvalidArgumentError("deleteRange needs a prefix, from or to; prefix: '' deletes everything");
  }
  const { keepLocks = false, ...range } = options;
  const create = (done: () => void): DeleteRange =>
    new DeleteRange(scope.core, scope.keys.range(options), timeoutOf(options), done, keepLocks);
  const { deleted } = await runToEnd(options.signal, create);
  return keepLocks ? deleteExceptLocks(scope, range) : deleted;
}

/**
 * Deletes the keys of a range that are not locks. Range deletes between the locks that a scan has found would remove
 * a lock that is acquired after the scan.
 */
async function deleteExceptLocks(scope: Scope, options: RangeOptions & CallOptions): Promise<number> {
  const { prefix: _prefix, from: _from, to: _to, ...limits } = options;
  const names: Uint8Array[] = [];
  let deleted = 0;
  try {
    for await (const { keyBytes } of scanKeys(scope, options)) {
      if (isLockKey(scope.keys.stored(keyBytes))) continue;
      if (names.push(keyBytes) === KEYS_PER_STEP) deleted += await deleteMany(scope, names.splice(0), limits);
    }
    return deleted + (await deleteMany(scope, names, limits));
  } catch (error) {
    if (deleted === 0 || !(error instanceof FlotillaError)) throw error;
    throw Object.assign(error, {
      message: `${error.message} (at least ${deleted} records were deleted before that; retry to delete the rest)`,
      outcome: 'unknown',
      details: { ...error.details, deleted },
    });
  }
}
