import { EMPTY_BYTES, Reader, type StoreId, Writer } from '@flotilla/base';
import {
  type Failpoints,
  Lane,
  noFailpoints,
  type PeerLinks,
  type Random,
  type TimerId,
  type Timers,
} from '@flotilla/ports';
import { FrameKind, limits } from '@flotilla/wire';

/** Maximum number of hops per request, which allows for a stale leader hint. */
const HOPS_MAX = 3;
/** Limits on the count and total size of pending requests, which are retained for retransmission. */
const PENDING_MAX = 4_096;
const PENDING_BYTES_MAX = 33_554_432;
/** Retransmission interval. A store with a full inbox drops frames without closing the link. */
const REPEAT_MS = 1_000;
/** Limits of the deduplication cache: requests, and bytes per response. A larger response is never resent. */
const CACHED_MAX = 1_024;
const CACHED_BYTES_MAX = 8_192;
/** Each process run numbers its requests from a random multiple of this. */
const IDS_PER_RUN = 2 ** 20;

/** The outcome of a request to another store. */
export type ForwardOutcome =
  | { readonly kind: 'answer'; readonly cold: Uint8Array }
  /** The request was not sent, so it had no effect. */
  | { readonly kind: 'not-sent' }
  /** No response arrived; the request may have been executed. */
  | { readonly kind: 'no-answer' };

interface Pending {
  readonly storeId: StoreId;
  readonly bytes: number;
  readonly timer: TimerId;
  readonly done: (outcome: ForwardOutcome) => void;
}

interface ReceivedRequest {
  readonly storeId: StoreId;
  readonly id: number;
  answer: Uint8Array | undefined;
}

export interface ForwardedRequest {
  readonly cold: Uint8Array;
  readonly hops: number;
  readonly answer: (cold: Uint8Array) => void;
}

/**
 * Control requests between stores. A request is retransmitted until it gets a response or times out, and is
 * executed at most once: a second execution could report failure for something that the first one did.
 */
export class Forwarding {
  readonly acceptsFrames = 'always';
  readonly #links: PeerLinks;
  readonly #timers: Timers;
  readonly #onRequest: (from: StoreId, request: ForwardedRequest) => void;
  readonly #failpoints: Failpoints;
  readonly #pending = new Map<number, Pending>();
  #pendingBytes = 0;
  /** Received requests by store and ID, oldest first. */
  readonly #received = new Map<string, ReceivedRequest>();
  /** The highest evicted request ID per store, most recent last. Bounded by the maximum cluster size. */
  readonly #evicted = new Map<StoreId, number>();
  #lastId: number;

  constructor(
    links: PeerLinks,
    timers: Timers,
    random: Random,
    onRequest: (from: StoreId, request: ForwardedRequest) => void,
    rare: Failpoints = noFailpoints,
  ) {
    this.#links = links;
    this.#timers = timers;
    this.#onRequest = onRequest;
    this.#failpoints = rare;
    // A response to a request from before a restart must not match a new request.
    this.#lastId = random.u32() * IDS_PER_RUN;
  }

  budgetsTaken(): Readonly<Record<string, number>> {
    return { forwardedBytes: this.#pendingBytes };
  }

  request(
    storeId: StoreId,
    cold: Uint8Array,
    options: { readonly hops: number; readonly timeoutMs: number },
    done: (outcome: ForwardOutcome) => void,
  ): void {
    const bytes = cold.length;
    const isFull =
      this.#pending.size >= PENDING_MAX ||
      this.#pendingBytes + bytes > PENDING_BYTES_MAX ||
      this.#failpoints.take('question-unsent');
    if (options.hops >= HOPS_MAX || isFull) {
      done({ kind: 'not-sent' });
      return;
    }
    const id = ++this.#lastId;
    const out = new Writer(16 + cold.length);
    out.u53(id);
    out.u8(options.hops + 1);
    out.raw(cold);
    const body = out.take();
    const send = (): boolean =>
      this.#links.send(storeId, Lane.consensus, FrameKind.adminForward, body, 'normal');
    const wait = (leftMs: number): void => {
      const timer = this.#timers.set(Math.min(leftMs, REPEAT_MS), () => {
        if (leftMs <= REPEAT_MS) return this.#settle(id, { kind: 'no-answer' });
        wait(leftMs - REPEAT_MS);
        send();
      });
      this.#pending.set(id, { storeId, bytes, timer, done });
    };
    if (!send()) {
      done({ kind: 'not-sent' });
      return;
    }
    this.#pendingBytes += bytes;
    wait(options.timeoutMs);
  }

  /** Returns true if the frame belongs to the forwarding protocol. */
  onFrame(storeId: StoreId, kind: number, body: Uint8Array): boolean {
    if (kind === FrameKind.adminForward) {
      this.#receive(storeId, new Reader(body));
      return true;
    }
    if (kind !== FrameKind.adminForwardReply) return false;
    const from = new Reader(body);
    const id = from.u53();
    if (this.#pending.get(id)?.storeId === storeId) {
      this.#settle(id, {
        kind: 'answer',
        cold: from.remaining === 0 ? EMPTY_BYTES : from.raw(from.remaining),
      });
    }
    return true;
  }

  peerDown(storeId: StoreId): void {
    for (const [id, pending] of [...this.#pending]) {
      if (pending.storeId === storeId) this.#settle(id, { kind: 'no-answer' });
    }
  }

  #receive(storeId: StoreId, from: Reader): void {
    const id = from.u53();
    const hops = from.u8();
    const name = `${storeId} ${id}`;
    const known = this.#received.get(name);
    if (known?.answer !== undefined) this.#respond(storeId, id, known.answer);
    if (known !== undefined || this.#mayBeEvicted(storeId, id)) return;
    const received: ReceivedRequest = { storeId, id, answer: undefined };
    this.#received.set(name, received);
    this.#evictOldest();
    const answer = (cold: Uint8Array): void => {
      if (cold.length <= CACHED_BYTES_MAX) received.answer = new Uint8Array(cold);
      this.#respond(storeId, id, cold);
    };
    this.#onRequest(storeId, { cold: from.raw(from.remaining), hops, answer });
  }

  #mayBeEvicted(storeId: StoreId, id: number): boolean {
    const highest = this.#evicted.get(storeId) ?? 0;
    return id <= highest && id > highest - IDS_PER_RUN;
  }

  #evictOldest(): void {
    for (const [name, { storeId, id }] of this.#received) {
      if (this.#received.size <= CACHED_MAX) return;
      this.#received.delete(name);
      if (!this.#mayBeEvicted(storeId, id)) this.#recordEviction(storeId, id);
    }
  }

  #recordEviction(storeId: StoreId, id: number): void {
    this.#evicted.delete(storeId);
    this.#evicted.set(storeId, id);
    const [longestSilent = storeId] = this.#evicted.keys();
    if (this.#evicted.size > limits.storesMax) this.#evicted.delete(longestSilent);
  }

  #respond(storeId: StoreId, id: number, cold: Uint8Array): void {
    if (this.#failpoints.take('answer-lost')) return;
    const out = new Writer(16 + cold.length);
    out.u53(id);
    out.raw(cold.length > limits.clientFrameBytes ? EMPTY_BYTES : cold);
    this.#links.send(storeId, Lane.consensus, FrameKind.adminForwardReply, out.take(), 'normal');
  }

  #settle(id: number, outcome: ForwardOutcome): void {
    const pending = this.#pending.get(id);
    if (pending === undefined) return;
    this.#timers.clear(pending.timer);
    this.#pending.delete(id);
    this.#pendingBytes -= pending.bytes;
    pending.done(outcome);
  }
}
