import {
  type BatchReply,
  BatchStatus,
  FrameKind,
  type LockWaitRequest,
  writeLockWaitRequest,
} from '@flotilla/wire';
import type { Link } from '../connection/link.ts';
import { UnbatchedCall } from '../connection/unbatched-call.ts';
import type { ClientPorts } from '../options.ts';

/** Waits at a group's leader until a waiter may continue, or until the deadline. */
export class LockWaitCall extends UnbatchedCall {
  readonly #done: (hasWaited: boolean, token: number) => void;

  /** `done` receives false if the store could not hold the request, and the token of a handover or 0. */
  constructor(ports: ClientPorts, deadlineMs: number, done: (hasWaited: boolean, token: number) => void) {
    super(ports, deadlineMs);
    this.#done = done;
  }

  start(link: Link, lockWait: Omit<LockWaitRequest, 'request'>): void {
    this.send(link, FrameKind.turn, (out, request) => writeLockWaitRequest(out, { ...lockWait, request }));
  }

  cancel(): void {
    this.finish();
  }

  override onReply(reply: BatchReply): void {
    let [hasWaited, token] = [false, 0];
    try {
      if (reply.status === BatchStatus.results)
        [hasWaited, token] = [reply.results.bool(), reply.results.u53()];
    } finally {
      // A decode error closes the connection, and the waiter must still continue.
      this.#end(hasWaited, token);
    }
  }

  onLost(): void {
    this.#end(false);
  }

  protected onDeadline(): void {
    this.#end(true);
  }

  #end(hasWaited: boolean, token = 0): void {
    this.finish();
    this.#done(hasWaited, token);
  }
}
