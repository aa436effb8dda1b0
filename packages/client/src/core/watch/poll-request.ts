import type { Reader } from '@flotilla/base';
import {
  type BatchReply,
  BatchStatus,
  type EventsResult,
  FrameKind,
  POLL_WAIT_MS,
  type Poll,
  type Result,
  readPollResult,
  Status,
  writePoll,
} from '@flotilla/wire';
import type { Link } from '../connection/link.ts';
import { UnbatchedCall } from '../connection/unbatched-call.ts';
import type { ClientPorts } from '../options.ts';

/** A store answers within its waiting time plus a read. */
const TIMEOUT_MS = POLL_WAIT_MS + 5_000;

export interface PollResponse {
  /** The results reflect every change up to this long after the store received the poll. */
  readonly waitedMs: number;
  /** In the order of the poll's positions. */
  readonly results: readonly (EventsResult | Result)[];
}

/**
 * One attempt of a poll. The poller repeats it, because its shards may then belong to different groups. It ends at most
 * once, so a late response cannot deliver events a second time.
 */
export class PollRequest extends UnbatchedCall {
  readonly #count: number;
  readonly #done: (response: PollResponse | undefined) => void;

  /** `done` receives undefined if the poll was rejected, was lost or timed out. */
  constructor(ports: ClientPorts, count: number, done: (response: PollResponse | undefined) => void) {
    super(ports, ports.clock.monoMs() + TIMEOUT_MS);
    this.#count = count;
    this.#done = done;
  }

  start(link: Link, poll: Omit<Poll, 'request'>): void {
    this.send(link, FrameKind.poll, (out, request) => writePoll(out, { ...poll, request }));
  }

  cancel(): void {
    this.finish();
  }

  override onReply(reply: BatchReply): void {
    let response: PollResponse | undefined;
    try {
      if (reply.status === BatchStatus.results) response = this.#decode(reply.results);
      else if (reply.status === BatchStatus.denied)
        response = { waitedMs: 0, results: [{ status: Status.denied, why: reply.why }] };
    } finally {
      // A decode error closes the connection, and the poll must still be repeated.
      this.#end(response);
    }
  }

  protected onDeadline(): void {
    this.#end(undefined);
  }

  onLost(): void {
    this.#end(undefined);
  }

  #decode(from: Reader): PollResponse {
    const waitedMs = from.u32();
    const results = Array.from({ length: this.#count }, () => readPollResult(from));
    from.expectEnd();
    return { waitedMs, results };
  }

  #end(response: PollResponse | undefined): void {
    this.finish();
    this.#done(response);
  }
}
