import {
  type AdminCall,
  ClientCore,
  type ClientOptions,
  type ClientPorts,
  type ReadOperation,
  type WriteOperation,
} from '@flotilla/client/core';
import type { AdminMethod, AdminParams } from '@flotilla/wire';
import type { FailCall } from './stalled-calls.ts';

/** Receives each request, with its operation unless it is an admin request. */
type OnRequest = (fail: FailCall, operation?: WriteOperation | ReadOperation) => void;

/** The production client core, with a hook for its requests. */
export class WatchedCore extends ClientCore {
  readonly #onRequest: OnRequest;

  constructor(ports: ClientPorts, options: ClientOptions, onRequest: OnRequest) {
    super(ports, options);
    this.#onRequest = onRequest;
  }

  override submit(operation: WriteOperation | ReadOperation): void {
    this.#onRequest((message) => this.giveUp(operation, 'invalid', message), operation);
    super.submit(operation);
  }

  override admin<M extends AdminMethod>(
    method: M,
    params: AdminParams[M],
    deadlineMs: number,
    done: (call: AdminCall<M>) => void,
    store?: string,
  ): AdminCall<M> {
    const call = super.admin(method, params, deadlineMs, done, store);
    this.#onRequest((message) => call.giveUp('invalid', message));
    return call;
  }
}
