import { type BatchReply, BatchStatus, FrameKind, type TurnRequest, writeTurnRequest } from '@flotilla/wire';
import type { Link } from '../connection/link.ts';
import { UnbatchedCall } from '../connection/unbatched-call.ts';
import type { ClientPorts } from '../options.ts';

/** Waits at a group's leader for a waiter's turn, until the deadline at the latest. */
export class TurnCall extends UnbatchedCall {
  readonly #done: (hasWaited: boolean) => void;

  /** `done` receives false if the store could not hold the request. */
  constructor(ports: ClientPorts, deadlineMs: number, done: (hasWaited: boolean) => void) {
    super(ports, deadlineMs);
    this.#done = done;
  }

  start(link: Link, turn: Omit<TurnRequest, 'request'>): void {
    this.send(link, FrameKind.turn, (out, request) => writeTurnRequest(out, { ...turn, request }));
  }

  cancel(): void {
    this.finish();
  }

  override onReply(reply: BatchReply): void {
    let hasWaited = false;
    try {
      hasWaited = reply.status === BatchStatus.results && reply.results.bool();
    } finally {
      // A decode error closes the connection, and the waiter must still continue.
      this.#end(hasWaited);
    }
  }

  onLost(): void {
    this.#end(false);
  }

  protected onDeadline(): void {
    this.#end(true);
  }

  #end(hasWaited: boolean): void {
    this.finish();
    this.#done(hasWaited);
  }
}
