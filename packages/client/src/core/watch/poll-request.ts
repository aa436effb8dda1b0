import { DecodeError, type Reader, Writer } from '@flotilla/base';
import type { TimerId, Timers } from '@flotilla/ports';
import {
  type BatchReply,
  BatchStatus,
  beginFrame,
  type EventsResult,
  FrameKind,
  POLL_WAIT_MS,
  type Poll,
  type Result,
  readPollResult,
  Status,
  writePoll,
} from '@flotilla/wire';
import type { Link, Pending } from '../connection/link.ts';

/** A store answers within its waiting time plus a read. */
const TIMEOUT_MS = POLL_WAIT_MS + 5_000;

export interface PollResponse {
  /** The results reflect every change up to this long after the store received the poll. */
  readonly waitedMs: number;
  /** In the order of the poll's positions. */
  readonly results: readonly (EventsResult | Result)[];
}

/** One poll in flight. It ends at most once, so a late response cannot deliver events a second time. */
export class PollRequest implements Pending {
  /** A waiting poll must not use up the connection's capacity for reads and writes. */
  readonly operations = 0;
  readonly #timers: Timers;
  readonly #timer: TimerId;
  readonly #count: number;
  #done: ((response: PollResponse | undefined) => void) | undefined;

  /** `done` receives undefined if the poll was rejected, was lost or timed out. */
  constructor(timers: Timers, count: number, done: (response: PollResponse | undefined) => void) {
    this.#timers = timers;
    this.#count = count;
    this.#done = done;
    this.#timer = timers.set(TIMEOUT_MS, () => this.#end(undefined));
  }

  send(link: Link, poll: Omit<Poll, 'request'>): void {
    const request = link.nextRequest();
    const out = new Writer(64 + poll.filter.key.length + 16 * poll.positions.length);
    beginFrame(out);
    writePoll(out, { ...poll, request });
    link.request(out, FrameKind.poll, request, this);
  }

  cancel(): void {
    this.#done = undefined;
    this.#timers.clear(this.#timer);
  }

  onReply(reply: BatchReply): void {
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

  onAdminReply(): void {
    this.#end(undefined);
    throw new DecodeError('unexpected admin reply to a poll');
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
    const done = this.#done;
    if (done === undefined) return;
    this.cancel();
    done(response);
  }
}
