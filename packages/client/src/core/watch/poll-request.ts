import { DecodeError, type Reader, Writer } from '@flotilla/base';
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
import { readChangedIndexes } from '@flotilla/wire/internal/open-polls';
import type { Link } from '../connection/link.ts';
import { UnbatchedCall } from '../connection/unbatched-call.ts';
import type { ClientPorts } from '../options.ts';

/** A store answers within its waiting time plus a read. */
const TIMEOUT_MS = POLL_WAIT_MS + 5_000;
/** A standing poll can wait for days, in which the store's clock gains on this one. NTP slews each by at most 0.05%. */
const CLOCK_RATE_MIN = 0.999;

export interface PollResponse {
  /** The results reflect every change before this monotonic time. */
  readonly confirmedAtMs: number;
  /** In the order of the poll's positions. A shard without a result has no further events. */
  readonly results: readonly (EventsResult | Result | undefined)[];
  /** What a heartbeat confirms. Other polls omit it. */
  readonly confirmation?: Confirmation | undefined;
}

/** A reply after which the poll stays open. It has all events of the changed shards, by the index of their position. */
export type OnChanges = (
  changes: readonly (readonly [number, EventsResult])[],
  confirmedAtMs: number,
) => void;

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
  readonly staysOpen: boolean;
  protected override readonly waitsForTransfers: boolean = true;
  readonly #link: Link;
  readonly #count: number;
  readonly #isHeartbeat: boolean;
  readonly #withPrevious: boolean;
  readonly #sentAtMs: number;
  readonly #done: (response: PollResponse | undefined) => void;
  readonly #onChanges: OnChanges | undefined;
  #request = 0;
  #isClockBehind = false;

  /** Sends the poll. `done` receives undefined if it was rejected, was lost or timed out. */
  constructor(
    ports: ClientPorts,
    link: Link,
    poll: Omit<Poll, 'request'>,
    done: (response: PollResponse | undefined) => void,
    onChanges?: OnChanges,
  ) {
    const nowMs = ports.clock.monoMs();
    const isStanding = poll.isStanding === true && poll.positions.length > 0;
    super(ports, isStanding ? Number.POSITIVE_INFINITY : nowMs + TIMEOUT_MS);
    this.isStanding = isStanding;
    this.staysOpen = poll.staysOpen === true;
    this.#onChanges = onChanges;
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

  override onPartialReply(reply: BatchReply): boolean {
    if (!this.staysOpen || reply.status !== BatchStatus.results) return false;
    const from = reply.results;
    // The flag of the last reply, which `onReply` does not read again.
    if (from.bool()) return false;
    if (this.isDone) return true;
    const confirmedAtMs = this.#readConfirmedAt(from);
    const changes = readChangedIndexes(from, this.#count).map((index) => {
      const result = readPollResult(from, this.#withPrevious);
      if (result.status === Status.events && !result.more) return [index, result] as const;
      throw new DecodeError('a poll stays open although a shard is not current');
    });
    from.expectEnd();
    this.#onChanges?.(changes, confirmedAtMs);
    return true;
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
    const confirmedAtMs = this.#readConfirmedAt(from);
    const confirmation = this.#isHeartbeat ? readConfirmation(from) : undefined;
    const results = Array.from<EventsResult | Result | undefined>({ length: this.#count });
    for (const index of this.staysOpen ? readChangedIndexes(from, this.#count) : results.keys())
      results[index] = readPollResult(from, this.#withPrevious);
    from.expectEnd();
    return { confirmedAtMs, results, confirmation };
  }

  #readConfirmedAt(from: Reader): number {
    const [waitedMs, nowMs] = [from.u32(), this.ports.clock.monoMs()];
    if (!this.isStanding) return Math.min(this.#sentAtMs + waitedMs, nowMs);
    const atMs = this.#sentAtMs + waitedMs * CLOCK_RATE_MIN;
    // After a suspend of this machine, every later reply would look current. The heartbeats still confirm the poll.
    this.#isClockBehind ||= atMs > nowMs;
    return this.#isClockBehind ? Number.NEGATIVE_INFINITY : atMs;
  }

  #end(response: PollResponse | undefined): void {
    this.finish();
    this.#done(response);
  }
}
