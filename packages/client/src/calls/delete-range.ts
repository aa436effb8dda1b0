import { EMPTY_BYTES, FlotillaError } from '@flotilla/base';
import { isLockKey } from '@flotilla/wire';
import { definitionsIn, startsInCollections } from '../collections/before-delete.ts';
import { checkWholePartitions } from '../collections/whole-partitions.ts';
import { DeleteRange, type KeyRange } from '../core/index.ts';
import { InvalidArgumentError } from '../errors.ts';
import { KeySpace } from '../key-space.ts';
import { adviceByName, checkOptions, type OptionRules } from '../options/check.ts';
import { callOptions, PREVIEWS, rangeAdvice, rangeOptions, suggestRange } from '../options/rules.ts';
import { CONDITIONS } from '../options/write.ts';
import { type CallOptions, limitsOf, runToEnd, timeoutOf } from '../promise-operations.ts';
import type { RangeOptions } from '../values.ts';
import { deleteMany } from './many-keys.ts';
import { scanKeys } from './ranges.ts';
import type { Scope } from './scope.ts';

/** The options of `deleteRange`. A `prefix`, `from` or `to` that is present must not be undefined. */
export interface DeleteRangeOptions extends RangeOptions, CallOptions {}

const deleteRangeRules: OptionRules<DeleteRangeOptions> = {
  options: { ...rangeOptions, ...callOptions },
  advice: adviceByName({
    ...rangeAdvice,
    'it deletes every key in the range; select keys with keys() and call deleteMany()': `limit count take after gt offset skip cursor except exclude ${CONDITIONS}`,
    'call count() to see how many keys it would delete': PREVIEWS,
    'omit it; locks stay unless the prefix names them': 'keepLocks',
  }),
  suggest: suggestRange,
};

const KEYS_PER_STEP = 4096;

function checkBounds(options: DeleteRangeOptions): void {
  const given = (['prefix', 'from', 'to'] as const).filter((name) => name in options);
  if (given.length === 0)
    throw new InvalidArgumentError("deleteRange needs a prefix, from or to; prefix: '' deletes everything");
  const unset = given.find((name) => options[name] === undefined);
  if (unset !== undefined)
    throw new InvalidArgumentError(
      `${unset} is undefined: give it a value, or omit it to delete without this bound`,
    );
}

/** Whether all keys of a range have a prefix that is reserved for locks, elections or receipts. */
function namesLocks({ prefix, from, to = EMPTY_BYTES }: KeyRange): boolean {
  const differsAt = from.findIndex((byte, at) => byte !== to[at]);
  // The end of a prefix is that prefix with its last byte raised by one.
  const endsPrefix = differsAt === to.length - 1 && to[differsAt] === (from[differsAt] as number) + 1;
  const shared = differsAt === -1 ? from : from.subarray(0, endsPrefix ? to.length : differsAt);
  return isLockKey(prefix ?? EMPTY_BYTES, true) || isLockKey(shared, true);
}

/** Returns the number of deleted records. With `isWhole`, it does not look for locks or collections. */
export async function deleteRange(
  scope: Scope,
  options: DeleteRangeOptions,
  isWhole = false,
): Promise<number> {
  checkOptions('deleteRange', options, deleteRangeRules);
  checkBounds(options);
  const range = scope.keys.range(options);
  if (!isWhole) checkWholePartitions(range);
  const limits = limitsOf(options);
  const root = { core: scope.core, keys: KeySpace.root };
  const definitions =
    isWhole || !startsInCollections(range)
      ? 0
      : await deleteInSteps(root, definitionsIn(root, range, limits), 0, limits);
  const keepsLocks = !isWhole && !namesLocks(range);
  const create = (done: () => void): DeleteRange =>
    Object.assign(new DeleteRange(scope.core, range, timeoutOf(options), done, keepsLocks), {
      deleted: definitions,
    });
  const { deleted, isProbe } = await runToEnd(options.signal, create);
  return isProbe ? deleteInSteps(scope, keysExceptLocks(scope, options), deleted, limits) : deleted;
}

/**
 * Yields the keys of a range that are not locks, in a cluster of format 7. Range deletes between the locks that a scan has
 * found would remove a lock that is acquired after the scan.
 */
async function* keysExceptLocks(
  scope: Scope,
  options: RangeOptions & CallOptions,
): AsyncGenerator<Uint8Array[]> {
  const names: Uint8Array[] = [];
  for await (const { keyBytes, ttl } of scanKeys(scope, { ...options, withTtl: true })) {
    if (isLockKey(scope.keys.stored(keyBytes), Number.isFinite(ttl))) continue;
    if (names.push(keyBytes) === KEYS_PER_STEP) yield names.splice(0);
  }
  yield names;
}

/** The result, or the error, also counts the `earlier` deletions of the call. */
async function deleteInSteps(
  scope: Scope,
  steps: AsyncIterable<Uint8Array[]>,
  earlier: number,
  limits: CallOptions,
): Promise<number> {
  let deleted = earlier;
  try {
    for await (const keys of steps) deleted += await deleteMany(scope, keys, limits);
    return deleted;
  } catch (error) {
    if (deleted === 0 || !(error instanceof FlotillaError)) throw error;
    throw Object.assign(error, {
      message: `${error.message} (at least ${deleted} records were deleted before that; retry to delete the rest)`,
      outcome: 'unknown',
      details: { ...error.details, deleted },
    });
  }
}
