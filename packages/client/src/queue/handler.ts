import type { Scope } from '../calls/scope.ts';
import { InvalidArgumentError } from '../errors.ts';
import { checkNoSurplus, typeName } from '../options/check.ts';
import type { Tx } from '../transactions/types.ts';
import type { Claim } from './claim.ts';
import type { Job } from './types.ts';

/** How a handler has ended without failing its attempt. `thrown` is an error that followed its call of `complete`. */
export type HandlerEnd = 'returned' | 'completed' | { readonly thrown: unknown };

/** Calls a handler, and rejects if its attempt has failed. `outer` is the scope of the transaction of `complete`. */
export async function callHandler<T>(
  handler: (job: Job<T>) => unknown,
  fields: Omit<Job<T>, 'signal' | 'complete'>,
  outer: Scope,
  claim: Claim,
  payloadVersion: number,
): Promise<HandlerEnd> {
  /** The last call of `complete`. */
  let completion: Promise<unknown> | undefined;
  let signal: AbortSignal | undefined;
  let isOpen = true;
  let canComplete = true;

  function complete<R>(
    body: (tx: Tx) => Promise<R> = async () => undefined as R,
    ...rest: unknown[]
  ): Promise<R> {
    if (!isOpen || !canComplete)
      return Promise.reject(
        new InvalidArgumentError('complete() must be called once, before the handler returns'),
      );
    canComplete = false;
    const result = Promise.try(() => {
      if (typeof body !== 'function')
        throw new InvalidArgumentError(`complete needs a function, not ${typeName(body)}`);
      checkNoSurplus('complete', 1, rest);
      return claim.complete(outer, payloadVersion, body);
    });
    completion = result;
    // This also covers a handler that does not await the result.
    result.catch(() => {
      canComplete = true;
    });
    return result;
  }

  let end: { readonly thrown: unknown } | undefined;
  try {
    await handler({
      ...fields,
      get signal() {
        signal = claim.watch();
        return signal;
      },
      complete,
    });
  } catch (thrown) {
    end = { thrown };
  }
  isOpen = false;
  if (completion === undefined) {
    if (end !== undefined) throw end.thrown;
    // A handler that has read its signal may have returned early because of it.
    signal?.throwIfAborted();
    return 'returned';
  }
  // A failed completion fails the attempt even if the handler has caught its error. Otherwise its writes would be lost.
  await completion.catch((error) => {
    throw end === undefined ? error : end.thrown;
  });
  return end ?? 'completed';
}
