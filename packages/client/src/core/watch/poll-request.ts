import { type Reader, Writer } from '@flotilla/base';
import {
  type BatchReply,
  BatchStatus,
  beginFrame,
  type Confirmation,
  type EventsResult,
  FrameKind,
  POLL_WAIT_MS,
  type Poll,
  type Result,
  readConfirmation,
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
  /** The results reflect every change before this monotonic time. */
  readonly confirmedAtMs: number;
  /** In the order of the poll's positions. */
  readonly results: readonly (EventsResult | Result)[];
  /** What a heartbeat confirms. Other polls omit it. */
  readonly confirmation?: Confirmation | undefined;
}

/**
 * One attempt of a poll. The poller repeats it, because its shards may then belong to different groups. It ends at most
 * once, so a late response cannot deliver events a second time.
 */
export class PollRequest extends UnbatchedCall {
  /**
   * Whether the poll has no time limit, so that a heartbeat must show that the store still serves it. False for the
   * heartbeat itself.
   */
  readonly isStanding: boolean;
  protected override readonly waitsForTransfers: boolean = true;
  readonly #link: Link;
  readonly #count: number;
  readonly #isHeartbeat: boolean;
  readonly #withPrevious: boolean;
  readonly #sentAtMs: number;
  readonly #done: (response: PollResponse | undefined) => void;
  #request = 0;

  /** Sends the poll. `done` receives undefined if it was rejected, was lost or timed out. */
  constructor(
    ports: ClientPorts,
    link: Link,
    poll: Omit<Poll, 'request'>,
    done: (response: PollResponse | undefined) => void,
  ) {
    const nowMs = ports.clock.monoMs();
    const isStanding = poll.isStanding === true && poll.positions.length > 0;
    super(ports, isStanding ? Number.POSITIVE_INFINITY : nowMs + TIMEOUT_MS);
    this.isStanding = isStanding;
    this.#link = link;
    this.#count = poll.positions.length;
    this.#isHeartbeat = poll.isStanding === true && !isStanding;
    this.#withPrevious = poll.filter.previous === true;
    this.#sentAtMs = nowMs;
    this.#done = done;
    this.send(link, FrameKind.poll, (out, request) => {
      this.#request = request;
      writePoll(out, { ...poll, request });
    });
  }

  get request(): number {
    return this.#request;
  }

  cancel(): void {
    if (this.isStanding && this.isInFlight) {
      const out = new Writer(32);
      beginFrame(out);
      out.u32(this.#request);
      this.#link.notify(out, FrameKind.pollCancel);
    }
    this.finish();
  }

  /** Cancels the poll, and reports it as failed. */
  fail(): void {
    if (this.isDone) return;
    this.cancel();
    this.#done(undefined);
  }

  override onReply(reply: BatchReply): void {
    let response: PollResponse | undefined;
    try {
      if (reply.status === BatchStatus.results) response = this.#decode(reply.results);
      else if (reply.status === BatchStatus.denied && !this.#link.retriesDenial(reply.why))
        response = { confirmedAtMs: this.#sentAtMs, results: [{ status: Status.denied, why: reply.why }] };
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
    // Over a long wait, the store's clock may run ahead of this one.
    const confirmedAtMs = Math.min(this.#sentAtMs + from.u32(), this.ports.clock.monoMs());
    const confirmation = this.#isHeartbeat ? readConfirmation(from) : undefined;
    const results = Array.from({ length: this.#count }, () => readPollResult(from, this.#withPrevious));
    from.expectEnd();
    return { confirmedAtMs, results, confirmation };
  }

  #end(response: PollResponse | undefined): void {
    this.finish();
    this.#done(response);
  }
}
