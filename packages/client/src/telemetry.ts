import { channel } from 'node:diagnostics_channel';
import type { ClientEvent } from './core/index.ts';

/** The channel of `node:diagnostics_channel` on which each call that has ended is told. */
export const OPERATION_CHANNEL = 'flotilla:client:operation';

/** The channel on which retries and connections are told, each as a {@link ClientEvent}. */
export const EVENT_CHANNEL = 'flotilla:client:event';

export interface OperationMessage {
  readonly operation: 'get' | 'getMany' | 'put' | 'append' | 'delete' | 'increment' | 'deleteRange';
  /** From the call to its end, with all its retries. */
  readonly durationMs: number;
  /** As the caller gets it; undefined for a call that succeeded. */
  readonly error: unknown;
}

const operations = channel(OPERATION_CHANNEL);
const events = channel(EVENT_CHANNEL);

/** Once the core has done its work: a listener may use the client, or close it. */
export function tellEvent(event: ClientEvent): void {
  if (events.hasSubscribers) queueMicrotask(() => events.publish(event));
}

/** Costs one look at a field while nobody listens. */
export function told<T>(operation: OperationMessage['operation'], call: Promise<T>): Promise<T> {
  if (operations.hasSubscribers) tellEnd(operation, call);
  return call;
}

function tellEnd(operation: OperationMessage['operation'], call: Promise<unknown>): void {
  const begunAt = performance.now();
  const tell = (error: unknown): void => {
    operations.publish({
      operation,
      durationMs: performance.now() - begunAt,
      error,
    } satisfies OperationMessage);
  };
  call.then(() => tell(undefined), tell);
}
