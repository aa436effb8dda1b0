import { DecodeError, escapeControls, type Outcome, type StoreId } from '@flotilla/base';
import {
  type AdminMethod,
  type AdminParams,
  type AdminResults,
  FrameKind,
  PERMISSION_DENIED,
  parseAdminReply,
  parseAdminResult,
  writeAdmin,
} from '@flotilla/wire';
import type { Link } from '../connection/link.ts';
import type { Links } from '../connection/links.ts';
import { UnbatchedCall } from '../connection/unbatched-call.ts';
import { type ClientFailure, type FailureCode, failure } from '../failure.ts';
import { type ClientPorts, tuning } from '../options.ts';
import { fullJitterMs } from '../retry/backoff.ts';

/** Error codes of a store that forwarded the request and does not know its outcome. */
const unknownOutcomeCodes: readonly string[] = ['no-answer', 'unknown-outcome'];

/**
 * An admin request, retried on any store until it gets a response or its deadline passes. A change keeps its
 * request ID across attempts, so retrying after a lost response is safe.
 */
export class AdminCall<M extends AdminMethod = AdminMethod> extends UnbatchedCall {
  readonly method: M;
  result: AdminResults[M] | undefined;
  failure: ClientFailure | undefined;
  readonly #links: Links;
  readonly #payload: Uint8Array;
  readonly #done: (call: AdminCall<M>) => void;
  /** If set, the only store to ask. */
  readonly #only: StoreId | undefined;
  #mayBeApplied = false;
  #attempts = 0;
  #lastError = 'no store is accepting connections';
  #link: Link | undefined;
  /** Stores that do not know the method. During a rolling upgrade, another store may. */
  readonly #outdated = new Set<Link>();
  /** Stores that this call has dialled. */
  readonly #dialled = new Set<Link>();

  constructor(
    ports: ClientPorts,
    links: Links,
    method: M,
    params: AdminParams[M],
    deadlineMs: number,
    done: (call: AdminCall<M>) => void,
    only?: StoreId,
  ) {
    super(ports, deadlineMs);
    this.#only = only;
    this.#links = links;
    this.method = method;
    this.#done = done;
    this.#payload = ports.coldCodec.encode({ method, params });
  }

  /** The store that was asked last. */
  get storeId(): StoreId | undefined {
    return this.#link?.storeId;
  }

  /** Sends the request if a store is connected. Called again whenever a connection opens. */
  attempt(): void {
    if (this.isDone || this.isInFlight) return;
    const now = this.ports.clock.monoMs();
    if (this.timeLeftMs <= 0) {
      this.onDeadline();
      return;
    }
    if (this.#only !== undefined) {
      this.#tryStore(this.#only, now);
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

  override onAdminReply(payload: Uint8Array): void {
    try {
      const reply = parseAdminReply(this.ports.coldCodec.decode(payload));
      if (reply.ok) {
        this.result = parseAdminResult(this.method, reply.result);
        this.#finish();
      } else if (reply.code === 'unknown-method' && this.#link !== undefined) {
        this.#outdated.add(this.#link);
        this.#lastError = this.#unsupportedText();
        this.#retryAfter(0);
      } else if (reply.code === PERMISSION_DENIED && this.retryDenied(reply.message, () => this.attempt())) {
        this.#lastError = reply.message;
      } else if (reply.retry === 'never') {
        const code = reply.code === PERMISSION_DENIED ? 'denied' : 'refused';
        // The controller's texts are replicated state, so they contain prefixes as given.
        this.failure = failure(code, escapeControls(reply.message), this.#outcome(), { reason: reply.code });
        this.#finish();
      } else {
        this.#mayBeApplied ||= unknownOutcomeCodes.includes(reply.code);
        this.#lastError = reply.message;
        this.#retryAfter(fullJitterMs(this.ports.random, this.#attempts));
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
    this.#mayBeApplied = true;
    this.#lastError = `the connection was lost before the response arrived (${reason})`;
    this.#retryAfter(this.#attempts <= 1 ? 0 : fullJitterMs(this.ports.random, this.#attempts));
  }

  giveUp(code: FailureCode, message: string, cause?: unknown): void {
    if (this.isDone) return;
    this.failure = failure(code, message, this.#outcome(), {}, cause);
    this.#finish();
  }

  #tryStore(storeId: StoreId, nowMs: number): void {
    const link = this.#links.of(storeId);
    if (link !== undefined && !this.#dialled.has(link)) {
      this.#dialled.add(link);
      link.readiness(nowMs);
    }
    if (link?.isOpen === true) this.#send(link);
    else if (link?.isDialling === true) this.#retryAfter(tuning.slowDial);
    else this.giveUp('unavailable', `store ${storeId} is not accepting connections: ask another store`);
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
    this.#attempts++;
    this.send(link, FrameKind.admin, (out, request) => writeAdmin(out, request, this.#payload));
  }

  #retryAfter(delayMs: number): void {
    if (this.timeLeftMs <= 0) this.onDeadline();
    else this.wait(Math.max(1, delayMs), () => this.attempt());
  }

  #outcome(): Outcome {
    return this.isInFlight || this.#mayBeApplied ? 'unknown' : 'not-applied';
  }

  protected onDeadline(): void {
    const outcome = this.#outcome();
    // After a retry, the reason for the retry is the more useful message.
    const why = this.isInFlight && this.#attempts === 1 ? 'a store is still processing it' : this.#lastError;
    const message = `${this.method} timed out: ${why}`;
    this.failure = failure(outcome === 'unknown' ? 'deadline' : 'unavailable', message, outcome);
    this.#finish();
  }

  #finish(): void {
    this.finish();
    this.#done(this);
  }
}
