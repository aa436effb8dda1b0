import { channel } from 'node:diagnostics_channel';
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
    | 'atomic';
  /** The duration of the call, including all retries. */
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

/** Publishes the completion of `call`. Costs one field read if there are no subscribers. */
export function traced<T>(operation: OperationMessage['operation'], call: Promise<T>): Promise<T> {
  if (operations.hasSubscribers) publishOnSettle(operation, call);
  return call;
}

function publishOnSettle(operation: OperationMessage['operation'], call: Promise<unknown>): void {
  const startedAt = performance.now();
  const publish = (error: unknown): void => {
    operations.publish({
      operation,
      durationMs: performance.now() - startedAt,
      error,
    } satisfies OperationMessage);
  };
  call.then(() => publish(undefined), publish);
}
