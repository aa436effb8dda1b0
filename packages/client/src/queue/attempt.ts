import type { Scope } from '../calls/scope.ts';
import { get } from '../calls/single-key.ts';
import { InvalidArgumentError, InvalidValueError, UnsupportedError } from '../errors.ts';
import { type JsonCodec, orThrow } from '../json/codec.ts';
import { typeName } from '../options/check.ts';
import type { ListingTx } from '../transactions/types.ts';
import { type Claim, repeat } from './claim.ts';
import { decodePayload, isUnreadable, PAYLOADS, type Payload } from './layout.ts';
import { DEFAULT_RETRIES } from './options.ts';
import { backoffMs } from './time.ts';
import type { Job } from './types.ts';

const ERROR_LENGTH_MAX = 1_000;

/** What all attempts of a worker share. */
export interface AttemptContext<T> {
  /** The scope of the `Db` that created the queue. */
  readonly outer: Scope;
  readonly scope: Scope;
  readonly codec: JsonCodec<T>;
  readonly handler: (job: Job<T>) => unknown;
  readonly report: (error: unknown, claim: Claim) => void;
}

/** Describes anything that a handler can throw. */
export function errorText(thrown: unknown): string {
  try {
    const isPlain = typeName(thrown) === 'an object' && !(thrown instanceof Error);
    const inner = thrown instanceof AggregateError ? ` (${thrown.errors.join('; ')})` : '';
    return `${isPlain ? JSON.stringify(thrown) : String(thrown)}${inner}`.slice(0, ERROR_LENGTH_MAX);
  } catch {
    return `${typeName(thrown)} was thrown`;
  }
}

/** Runs a claimed job and records the result. Rejects only if it could not record it; the job then returns after the TTL. */
export async function runAttempt<T>(context: AttemptContext<T>, claim: Claim): Promise<void> {
  const { scope, report } = context;
  const { attempt, error: earlier, postponed = 0 } = claim.state;
  let retries: Omit<Payload, 'data'> | undefined;
  try {
    await claim.start();
    const read = () => get(scope, PAYLOADS + claim.id, {});
    const record = await repeat(scope, () => !claim.signal.aborted, read);
    const payload = record && decodePayload(scope, record);
    if (record === undefined || payload === undefined || payload instanceof UnsupportedError) {
      // A restore may still write the payload, or a newer client may take the job. This attempt does not count.
      const state = { attempt: attempt - 1, error: earlier, postponed: postponed + 1 };
      const isPostponed = await claim.release(
        backoffMs(scope, DEFAULT_RETRIES.backoff, state.postponed),
        state,
      );
      if (isPostponed) report(payload ?? missingPayload(scope, claim.id), claim);
      return;
    }
    if (isUnreadable(payload)) {
      retries = { attempts: attempt, backoff: 0 };
      throw payload;
    }
    retries = payload;
    if (attempt > payload.attempts) {
      const error = new Error(
        'the last attempt ended without a result: its worker died or lost its connection',
      );
      if (await claim.fail(payload.attempts, errorText(error))) report(error, claim);
      return;
    }
    await handle(context, claim, payload, record.version);
  } catch (error) {
    report(error, claim);
    // Without the payload the limit is unknown, so the next attempt applies it.
    const { attempts, backoff } = retries ?? { ...DEFAULT_RETRIES, attempts: Number.POSITIVE_INFINITY };
    if (attempt >= attempts) await claim.fail(Math.min(attempt, attempts), errorText(error));
    else await claim.release(backoffMs(scope, backoff, attempt), { attempt, error: errorText(error) });
  }
}

function missingPayload({ keys }: Scope, id: string): InvalidValueError {
  const key = PAYLOADS + id;
  const text = `"${keys.describe(key)}" is missing, so its job was postponed: finish the restore, or remove the job`;
  return new InvalidValueError(text, key, 0, [{ path: [], message: 'it is missing' }]);
}

/** Calls the handler. Resolves if the job was completed, and otherwise rejects with the reason. */
async function handle<T>(
  { outer, codec, handler, report }: AttemptContext<T>,
  claim: Claim,
  { data: stored, attempts }: Payload,
  version: number,
): Promise<void> {
  const data = codec.hasSchema
    ? orThrow(await codec.parse(PAYLOADS + claim.id, JSON.stringify(stored), version)).value
    : (stored as T);
  /** The last call of `complete`. */
  let completion: Promise<unknown> | undefined;
  let isOpen = true;
  let canComplete = true;

  function complete<R>(body: (tx: ListingTx) => Promise<R> = async () => undefined as R): Promise<R> {
    if (!isOpen || !canComplete)
      return Promise.reject(
        new InvalidArgumentError('complete() must be called once, before the handler returns'),
      );
    canComplete = false;
    const result =
      typeof body === 'function'
        ? claim.complete(outer, version, body)
        : Promise.reject(new InvalidArgumentError(`complete needs a function, not ${typeName(body)}`));
    completion = result;
    // This also covers a handler that does not await the result.
    result.catch(() => {
      canComplete = true;
    });
    return result;
  }

  claim.signal.throwIfAborted();
  let end: { readonly thrown: unknown } | undefined;
  try {
    await handler({
      id: claim.id,
      data,
      attempt: claim.state.attempt,
      attempts,
      get signal() {
        return claim.signal;
      },
      complete,
    });
  } catch (thrown) {
    end = { thrown };
  }
  isOpen = false;
  if (completion === undefined) {
    if (end !== undefined) throw end.thrown;
    // The handler may have returned early because of the signal.
    claim.signal.throwIfAborted();
    return await claim.complete(outer, version, async () => {});
  }
  // A failed completion fails the attempt even if the handler has caught its error. Otherwise its writes would be lost.
  await completion.catch((error) => {
    throw end === undefined ? error : end.thrown;
  });
  if (end !== undefined) report(end.thrown, claim);
}
