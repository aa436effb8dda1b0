import { DecodeError, Writer } from '@flotilla/base';
import type { TimerId } from '@flotilla/ports';
import { type BatchReply, beginFrame } from '@flotilla/wire';
import { type ClientPorts, tuning } from '../options.ts';
import type { Link, Pending } from './link.ts';

/**
 * A request that is sent in a frame of its own: an admin request, a step of a backup or a poll of a watch.
 *
 * A call is always waiting for one thing, either a reply or the time of its next attempt, and never beyond its deadline,
 * which may be infinite.
 * Starting a new wait abandons the previous one, and so does the end of the call. A reply to an abandoned attempt is
 * dropped, so a subclass sees at most one reply or loss for each attempt, and none after the end.
 *
 * Subclasses choose the store, decode the reply and decide whether to try again.
 */
export abstract class UnbatchedCall implements Pending {
  /** A call that waits at a store must not use up the connection's capacity for reads and writes. */
  readonly operations = 0;
  protected readonly ports: ClientPorts;
  /** Whether the deadline only detects an unresponsive store, so that it can wait for a slow network. */
  protected readonly waitsForTransfers: boolean = false;
  readonly #deadlineMs: number;
  #timer: TimerId | undefined;
  #inFlight: Pending | undefined;
  #link: Link | undefined;
  #isDone = false;

  constructor(ports: ClientPorts, deadlineMs: number) {
    this.ports = ports;
    this.#deadlineMs = deadlineMs;
  }

  abstract onLost(reason: string): void;

  /** The deadline has passed. */
  protected abstract onDeadline(): void;

  onReply(_reply: BatchReply): void {
    this.onLost('the store sent a batch reply to an admin request');
    throw new DecodeError('unexpected batch reply to an admin request');
  }

  /** Also receives the partial replies to an abandoned attempt, because the link must know that more follow. */
  onPartialReply?(reply: BatchReply): boolean;

  onAdminReply(_payload: Uint8Array): void {
    this.onLost('the store sent an unexpected admin reply');
    throw new DecodeError('unexpected admin reply');
  }

  protected get isDone(): boolean {
    return this.#isDone;
  }

  protected get isInFlight(): boolean {
    return this.#inFlight !== undefined;
  }

  protected get timeLeftMs(): number {
    return this.#deadlineMs - this.ports.clock.monoMs();
  }

  /** Sends an attempt. Without `timeout`, it waits for the reply until the deadline. */
  protected send(
    link: Link,
    kind: number,
    write: (out: Writer, request: number) => void,
    timeout?: { readonly ms: number; readonly onTimeout: () => void },
  ): void {
    const request = link.nextRequest();
    const out = new Writer(256);
    beginFrame(out);
    write(out, request);
    const accept = (): boolean => {
      if (this.#inFlight !== pending) return false;
      this.#inFlight = undefined;
      return true;
    };
    const pending: Pending = {
      operations: this.operations,
      onReply: (reply) => accept() && this.onReply(reply),
      onPartialReply: (reply) => this.onPartialReply?.(reply) === true,
      onAdminReply: (payload) => accept() && this.onAdminReply(payload),
      onLost: (reason) => accept() && this.onLost(reason),
    };
    this.wait(timeout?.ms ?? Number.POSITIVE_INFINITY, () => timeout?.onTimeout());
    this.#inFlight = pending;
    this.#link = link;
    link.request(out, kind, request, pending);
  }

  /** Handles the denial of the last attempt. If the client has newer credentials, schedules `retry` and returns true. */
  protected retryDenied(why: string, retry: () => void): boolean {
    if (this.#link?.retriesDenial(why) !== true) return false;
    this.wait(tuning.deniedRetry, retry);
    return true;
  }

  /** Calls `next` after the delay, unless the deadline comes first. */
  protected wait(delayMs: number, next: () => void): void {
    this.#abandon();
    const { timeLeftMs } = this;
    if (Math.min(delayMs, timeLeftMs) === Number.POSITIVE_INFINITY) return;
    if (delayMs < timeLeftMs) this.#setTimer(delayMs, next);
    else this.#setTimer(Math.max(1, timeLeftMs), () => this.onDeadline());
  }

  /** Another attempt on a congested connection would only queue behind the first. */
  #setTimer(delayMs: number, action: () => void): void {
    this.#timer = this.ports.timers.set(delayMs, () => {
      if (this.waitsForTransfers && this.isInFlight && this.#link?.isCongested === true)
        this.#setTimer(tuning.keepalive, action);
      else action();
    });
  }

  protected finish(): void {
    this.#isDone = true;
    this.#abandon();
  }

  #abandon(): void {
    this.#inFlight = undefined;
    if (this.#timer !== undefined) this.ports.timers.clear(this.#timer);
  }
}
