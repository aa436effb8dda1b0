import { channel } from 'node:diagnostics_channel';
import type { Scope } from './calls/scope.ts';
import type { ClientEvent } from './core/index.ts';

/** The `node:diagnostics_channel` channel that publishes each completed call. */
export const OPERATION_CHANNEL = 'flotilla:client:operation';

/** The channel that publishes retries and connection changes, each as a {@link ClientEvent}. */
export const EVENT_CHANNEL = 'flotilla:client:event';

/** A message on {@link OPERATION_CHANNEL}. */
export interface OperationMessage {
  /** The method that was called. */
  readonly operation:
    | 'get'
    | 'getMany'
    | 'peek'
    | 'peekMany'
    | 'put'
    | 'append'
    | 'delete'
    | 'increment'
    | 'deleteRange'
    | 'putMany'
    | 'deleteMany'
    | 'exists'
    | 'count'
    | 'ttl'
    | 'expire'
    | 'persist'
    | 'transaction'
    | 'atomic'
    | 'commit'
    | 'settle'
    | 'scan'
    | 'keys'
    | 'mirror'
    | 'snapshot'
    | 'lease'
    | 'register'
    | 'lock'
    | 'tryLock';
  /** The first of the client's endpoints, which identifies the cluster. Another store may have served the call. */
  readonly endpoint: string;
  /** The key, prefix or lock name, including the namespace, if the call has one. */
  readonly key?: string;
  /** The number of keys of `getMany`, `peekMany`, `putMany` and `deleteMany`, unless they came from an iterator. */
  readonly batchSize?: number;
  /** The duration of the call, including all retries. That of a scan includes the time that its loop takes. */
  readonly durationMs: number;
  /** The error that the caller receives; undefined on success. */
  readonly error: unknown;
}

const operations = channel(OPERATION_CHANNEL);
const events = channel(EVENT_CHANNEL);

/** Publishes in a microtask, so that a listener may use or close the client. */
export function publishEvent(event: ClientEvent): void {
  if (events.hasSubscribers) queueMicrotask(() => events.publish(event));
}

type Operation = OperationMessage['operation'];

/**
 * Publishes the completion of `call`. Costs one field read if there are no subscribers. `subject` is the caller's key, or
 * its collection of keys.
 */
export function traced<T>(
  scope: Scope,
  operation: Operation,
  call: Promise<T>,
  subject?: unknown,
): Promise<T> {
  if (!operations.hasSubscribers) return call;
  const publish = begin(scope, operation, subject);
  // A second handler beside the caller's would hide an unhandled rejection, and the caller's stack.
  return call.then(
    (result) => {
      publish(undefined);
      return result;
    },
    (error) => {
      publish(error);
      throw error;
    },
  );
}

type Results<T> = AsyncGenerator<T, void, undefined>;

/** Publishes the end of a scan, also if the caller leaves it early. */
export function tracedScan<T>(
  scope: Scope,
  operation: Operation,
  scan: Results<T>,
  prefix: unknown,
): Results<T> {
  return operations.hasSubscribers ? publishAtEnd(scan, () => begin(scope, operation, prefix)) : scan;
}

async function* publishAtEnd<T>(scan: Results<T>, start: () => (error: unknown) => void): Results<T> {
  const publish = start();
  let failure: unknown;
  try {
    yield* scan;
  } catch (error) {
    failure = error;
    throw error;
  } finally {
    publish(failure);
  }
}

/** Returns the function that publishes the end of the call. */
function begin(scope: Scope, operation: Operation, subject: unknown): (error: unknown) => void {
  const startedAt = performance.now();
  const call = {
    operation,
    endpoint: scope.core.settings.endpoints[0] as string,
    ...describe(scope, subject),
  };
  return (error) =>
    operations.publish({
      ...call,
      durationMs: performance.now() - startedAt,
      error,
    } satisfies OperationMessage);
}

/**
 * Returns the key or the batch size of a call. The subject has not been validated, and an iterator must not be
 * consumed.
 */
function describe({ keys }: Scope, subject: unknown): Pick<OperationMessage, 'key' | 'batchSize'> {
  if (typeof subject === 'string' || subject instanceof Uint8Array) return { key: keys.describe(subject) };
  if (Array.isArray(subject)) return { batchSize: subject.length };
  if (subject instanceof Map || subject instanceof Set) return { batchSize: subject.size };
  const isRecord = typeof subject === 'object' && subject !== null && !(Symbol.iterator in subject);
  return isRecord ? { batchSize: Object.keys(subject).length } : {};
}
