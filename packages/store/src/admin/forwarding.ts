import { EMPTY_BYTES, type StoreId } from '@flotilla/base';
import { type Failpoints, Lane, type Random } from '@flotilla/ports';
import { FrameKind, limits } from '@flotilla/wire';
import { message, remainingBytes, struct, u8, u53, type ValueOf } from '@flotilla/wire/layout';
import { PeerCall, type PeerCallContext, type PeerHandler, type PeerMethod } from '../calls/peer-call.ts';

/** Maximum number of hops per request, which allows for a stale leader hint. */
const HOPS_MAX = 3;

/** The outcome of a request to another store. */
export type ForwardOutcome =
  | { readonly kind: 'answer'; readonly payload: Uint8Array }
  /** The request was not sent, so it had no effect. */
  | { readonly kind: 'not-sent' }
  /** No response arrived; the request may have been executed. */
  | { readonly kind: 'no-answer' };

/** The payloads of both frames are control values. */
export const forwardedRequest = message(struct({ id: u53, hops: u8, payload: remainingBytes }));
export const forwardedReply = message(struct({ id: u53, reply: remainingBytes }));
export type ForwardedRequest = Omit<ValueOf<typeof forwardedRequest>, 'id'>;

const method: PeerMethod<ForwardedRequest, Uint8Array> = {
  lane: Lane.consensus,
  requestKind: FrameKind.adminForward,
  replyKind: FrameKind.adminForwardReply,
  encodeRequest: forwardedRequest.encode,
  decodeRequest: forwardedRequest.decode,
  encodeReply: (id, reply) =>
    forwardedReply.encode({ id, reply: reply.length > limits.clientFrameBytes ? EMPTY_BYTES : reply }),
  decodeReply: forwardedReply.decode,
  deduplication: { bytesOf: ({ payload }) => payload.length },
};

/** Control requests between stores. Each is executed at most once, and takes a bounded number of hops. */
export class Forwarding extends PeerCall<ForwardedRequest, Uint8Array> {
  readonly acceptsFrames = 'always';
  readonly #failpoints: Failpoints | undefined;

  constructor(context: PeerCallContext, random: Random, handler: PeerHandler<ForwardedRequest, Uint8Array>) {
    super(context, random, method, handler);
    this.#failpoints = context.failpoints;
  }

  budgetsTaken(): Readonly<Record<string, number>> {
    return { forwardedBytes: this.retainedBytes };
  }

  request(
    storeId: StoreId,
    payload: Uint8Array,
    { hops, timeoutMs }: { readonly hops: number; readonly timeoutMs: number },
    done: (outcome: ForwardOutcome) => void,
  ): void {
    const isSent =
      this.#failpoints?.take('question-unsent') !== true &&
      hops < HOPS_MAX &&
      this.trySend(storeId, { payload, hops: hops + 1 }, timeoutMs, (payload) =>
        done(payload === undefined ? { kind: 'no-answer' } : { kind: 'answer', payload }),
      );
    if (!isSent) done({ kind: 'not-sent' });
  }
}
