import { DecodeError, type Outcome, Writer } from '@flotilla/base';
import {
  type AdminMethod,
  type AdminParams,
  type AdminResults,
  beginFrame,
  FrameKind,
  isUnknownMethod,
  PERMISSION_DENIED,
  parseAdminReply,
  parseAdminResult,
  writeAdmin,
} from '@flotilla/wire';
import type { Link, Pending } from '../connection/link.ts';
import type { Links } from '../connection/links.ts';
import { type ClientFailure, type FailureCode, failure } from '../failure.ts';
import { type ClientPorts, tuning } from '../options.ts';
import { fullJitterMs } from '../retry/backoff.ts';

/** Error codes of a store that forwarded the request and does not know its outcome. */
const unknownOutcomeCodes: readonly string[] = ['no-answer', 'unknown-outcome'];

/**
 * An admin request, retried on any store until it gets a response or its deadline passes. A change keeps its
 * request ID across attempts, so retrying after a lost response is safe.
 */
export class AdminCall<M extends AdminMethod = AdminMethod> implements Pending {
  readonly operations = 0;
  readonly method: M;
  result: AdminResults[M] | undefined;
  failure: ClientFailure | undefined;
  readonly #ports: ClientPorts;
  readonly #links: Links;
  readonly #payload: Uint8Array;
  readonly #deadlineMs: number;
  readonly #done: (call: AdminCall<M>) => void;
  #isDone = false;
  #isSent = false;
  #mayBeApplied = false;
  #attempts = 0;
  #lastError = 'no store is accepting connections';
  #timer: number | undefined;
  #link: Link | undefined;
  /** Stores that do not know the method. During a rolling upgrade, another store may. */
  readonly #outdated = new Set<Link>();
  /** Stores that were dialled in search of a newer one. */
  readonly #dialled = new Set<Link>();

  constructor(
    ports: ClientPorts,
    links: Links,
    method: M,
    params: AdminParams[M],
    deadlineMs: number,
    done: (call: AdminCall<M>) => void,
  ) {
    this.#ports = ports;
    this.#links = links;
    this.method = method;
    this.#deadlineMs = deadlineMs;
    this.#done = done;
    this.#payload = ports.coldCodec.encode({ method, params });
  }

  /** Sends the request if a store is connected. Called again whenever a connection opens. */
  attempt(): void {
    if (this.#isDone || this.#isSent) return;
    const now = this.#ports.clock.monoMs();
    if (now >= this.#deadlineMs) {
      this.#expire();
      return;
    }
    if (this.#outdated.size > 0) {
      this.#tryOtherStores(now);
      return;
    }
    const link = this.#links.any(now);
    const permanent = this.#links.permanentFailure();
    if (permanent !== undefined && !this.#links.all().some((each) => each.isDialling)) {
      this.giveUp(permanent.code, permanent.message);
      return;
    }
    if (link === undefined) {
      this.#lastError = `no store is accepting connections (${this.#links.describe()})`;
      this.#retryAfter(tuning.slowDial);
      return;
    }
    this.#send(link);
  }

  onReply(): void {
    this.onLost('the store sent a batch reply to an admin request');
    throw new DecodeError('unexpected batch reply to an admin request');
  }

  onAdminReply(payload: Uint8Array): void {
    if (this.#isDone) return;
    this.#isSent = false;
    try {
      const reply = parseAdminReply(this.#ports.coldCodec.decode(payload));
      if (reply.ok) {
        this.result = parseAdminResult(this.method, reply.result);
        this.#finish();
      } else if (isUnknownMethod(reply) && this.#link !== undefined) {
        this.#outdated.add(this.#link);
        this.#lastError = this.#unsupportedText();
        this.#retryAfter(0);
      } else if (reply.retry === 'never') {
        const code = reply.code === PERMISSION_DENIED ? 'denied' : 'refused';
        this.failure = failure(code, reply.message, this.#outcome(), { reason: reply.code });
        this.#finish();
      } else {
        this.#mayBeApplied ||= unknownOutcomeCodes.includes(reply.code);
        this.#lastError = reply.message;
        this.#retryAfter(fullJitterMs(this.#ports.random, this.#attempts));
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      const advice = 'store and client may be of different versions';
      const message = `cannot decode the response to ${this.method}: ${error.message}; ${advice}`;
      this.failure = failure('protocol', message, 'unknown', {}, error);
      this.#finish();
    }
  }

  onLost(reason: string): void {
    if (this.#isDone) return;
    this.#isSent = false;
    this.#mayBeApplied = true;
    this.#lastError = `the connection was lost before the response arrived (${reason})`;
    this.#retryAfter(this.#attempts <= 1 ? 0 : fullJitterMs(this.#ports.random, this.#attempts));
  }

  giveUp(code: FailureCode, message: string, cause?: unknown): void {
    if (this.#isDone) return;
    this.failure = failure(code, message, this.#outcome(), {}, cause);
    this.#finish();
  }

  #tryOtherStores(nowMs: number): void {
    const others = this.#links.all().filter((link) => !this.#outdated.has(link));
    const open = others.find((link) => link.isOpen);
    if (open !== undefined) {
      this.#send(open);
      return;
    }
    for (const link of others) {
      if (!this.#dialled.has(link)) link.readiness(nowMs);
      this.#dialled.add(link);
    }
    if (others.some((link) => link.isDialling)) {
      this.#retryAfter(tuning.slowDial);
      return;
    }
    this.failure = failure('unsupported', this.#unsupportedText(), this.#outcome());
    this.#finish();
  }

  #unsupportedText(): string {
    const stores = [...this.#outdated].map((link) => link.storeId).sort();
    return `the version of Flotilla on ${stores.join(', ')} does not support ${this.method}: upgrade the stores first`;
  }

  #send(link: Link): void {
    this.#link = link;
    const out = new Writer(64 + this.#payload.length);
    const request = link.nextRequest();
    beginFrame(out);
    writeAdmin(out, request, this.#payload);
    this.#isSent = true;
    this.#attempts++;
    link.request(out, FrameKind.admin, request, this);
    // The deadline timer; a response clears it.
    this.#setTimer(Math.max(1, this.#deadlineMs - this.#ports.clock.monoMs()), () => this.#expire());
  }

  #retryAfter(delayMs: number): void {
    const left = this.#deadlineMs - this.#ports.clock.monoMs();
    if (left <= 0) this.#expire();
    else this.#setTimer(Math.min(left, Math.max(1, delayMs)), () => this.attempt());
  }

  #setTimer(delayMs: number, callback: () => void): void {
    if (this.#timer !== undefined) this.#ports.timers.clear(this.#timer);
    this.#timer = this.#ports.timers.set(delayMs, callback);
  }

  #outcome(): Outcome {
    return this.#isSent || this.#mayBeApplied ? 'unknown' : 'not-applied';
  }

  #expire(): void {
    if (this.#isDone) return;
    const outcome = this.#outcome();
    // Why it was sent again says more than that a store has not answered yet.
    const why = this.#isSent && this.#attempts === 1 ? 'a store is still processing it' : this.#lastError;
    const message = `${this.method} timed out: ${why}`;
    this.failure = failure(outcome === 'unknown' ? 'deadline' : 'unavailable', message, outcome);
    this.#finish();
  }

  #finish(): void {
    this.#isDone = true;
    if (this.#timer !== undefined) this.#ports.timers.clear(this.#timer);
    this.#done(this);
  }
}
