import { EMPTY_BYTES, Reader, type StoreId, Writer } from '@flotilla/base';
import {
  Lane,
  neverRare,
  type PeerLinks,
  type Random,
  type RareBranches,
  type TimerId,
  type Timers,
} from '@flotilla/ports';
import { FrameKind, limits } from '@flotilla/wire';

/** A question passes through this many stores at most: whoever is asked may know somebody better once. */
const HOPS_MAX = 3;
/** Open questions, and their bytes together: they are kept to be repeated. */
const PENDING_MAX = 4_096;
const PENDING_BYTES_MAX = 33_554_432;
/** A store whose inbox is full drops frames, and no link goes down to tell of it. */
const REPEAT_MS = 1_000;
/** Questions of others that are remembered, with answers up to this size. A larger one that gets lost stays so. */
const KEPT_MAX = 1_024;
const KEPT_BYTES_MAX = 8_192;
/** Each life of a store counts its questions from a random multiple of this. */
const IDS_PER_LIFE = 2 ** 20;

/** How a question to another store ended. */
export type ForwardOutcome =
  | { readonly kind: 'answer'; readonly cold: Uint8Array }
  /** It never left: nothing happened there. */
  | { readonly kind: 'not-sent' }
  /** No answer came; it may have been carried out. */
  | { readonly kind: 'no-answer' };

interface Pending {
  readonly storeId: StoreId;
  readonly bytes: number;
  readonly timer: TimerId;
  readonly done: (outcome: ForwardOutcome) => void;
}

interface Taken {
  readonly storeId: StoreId;
  readonly id: number;
  answer: Uint8Array | undefined;
}

export interface ForwardedQuestion {
  readonly cold: Uint8Array;
  readonly hops: number;
  readonly answer: (cold: Uint8Array) => void;
}

/**
 * Questions between stores: cold bytes there, cold bytes back, or silence after a time. A question is repeated
 * until then, and carried out once: the refusal of a second attempt would deny what the first one has done.
 */
export class Forwarding {
  readonly #links: PeerLinks;
  readonly #timers: Timers;
  readonly #onQuestion: (from: StoreId, question: ForwardedQuestion) => void;
  readonly #rare: RareBranches;
  readonly #pending = new Map<number, Pending>();
  #pendingBytes = 0;
  /** By store and id, oldest first. */
  readonly #taken = new Map<string, Taken>();
  /** The highest id of each store that has left {@link #taken}; of as many stores as a cluster has at most, the latest last. */
  readonly #forgotten = new Map<StoreId, number>();
  #lastId: number;

  constructor(
    links: PeerLinks,
    timers: Timers,
    random: Random,
    onQuestion: (from: StoreId, question: ForwardedQuestion) => void,
    rare: RareBranches = neverRare,
  ) {
    this.#links = links;
    this.#timers = timers;
    this.#onQuestion = onQuestion;
    this.#rare = rare;
    // An answer to a question of this store's life before must not pass for the answer to one of now.
    this.#lastId = random.u32() * IDS_PER_LIFE;
  }

  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  ask(
    storeId: StoreId,
    cold: Uint8Array,
    options: { readonly hops: number; readonly timeoutMs: number },
    done: (outcome: ForwardOutcome) => void,
  ): void {
    const bytes = cold.length;
    const isFull =
      this.#pending.size >= PENDING_MAX ||
      this.#pendingBytes + bytes > PENDING_BYTES_MAX ||
      this.#rare.take('question-unsent');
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

  /** True if the frame was one of ours. */
  onFrame(storeId: StoreId, kind: number, body: Uint8Array): boolean {
    if (kind === FrameKind.adminForward) {
      this.#take(storeId, new Reader(body));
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

  #take(storeId: StoreId, from: Reader): void {
    const id = from.u53();
    const hops = from.u8();
    const name = `${storeId} ${id}`;
    const known = this.#taken.get(name);
    if (known?.answer !== undefined) this.#answer(storeId, id, known.answer);
    if (known !== undefined || this.#mayBeForgotten(storeId, id)) return;
    const taken: Taken = { storeId, id, answer: undefined };
    this.#taken.set(name, taken);
    this.#forgetOldest();
    const answer = (cold: Uint8Array): void => {
      if (cold.length <= KEPT_BYTES_MAX) taken.answer = new Uint8Array(cold);
      this.#answer(storeId, id, cold);
    };
    this.#onQuestion(storeId, { cold: from.raw(from.remaining), hops, answer });
  }

  #mayBeForgotten(storeId: StoreId, id: number): boolean {
    const highest = this.#forgotten.get(storeId) ?? 0;
    return id <= highest && id > highest - IDS_PER_LIFE;
  }

  #forgetOldest(): void {
    for (const [name, { storeId, id }] of this.#taken) {
      if (this.#taken.size <= KEPT_MAX) return;
      this.#taken.delete(name);
      if (!this.#mayBeForgotten(storeId, id)) this.#noteForgotten(storeId, id);
    }
  }

  #noteForgotten(storeId: StoreId, id: number): void {
    this.#forgotten.delete(storeId);
    this.#forgotten.set(storeId, id);
    const [longestSilent = storeId] = this.#forgotten.keys();
    if (this.#forgotten.size > limits.storesMax) this.#forgotten.delete(longestSilent);
  }

  #answer(storeId: StoreId, id: number, cold: Uint8Array): void {
    if (this.#rare.take('answer-lost')) return;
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
