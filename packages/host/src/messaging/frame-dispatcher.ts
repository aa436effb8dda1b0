import { DecodeError, type StoreId } from '@flotilla/base';
import { type Failpoints, type Lane, type LogSink, noFailpoints } from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import type { SnapshotReceiver } from '../snapshot/receiver.ts';
import type { SnapshotSender } from '../snapshot/sender.ts';
import type { InboundMessages } from './inbound.ts';
import { Inbox, type InboxFrame } from './inbox.ts';

/** Nothing repeats these frames, so a stream that lost its last one would wait for its timeout. */
const SNAPSHOT_FRAMES: ReadonlySet<number> = new Set([
  FrameKind.snapshotOffer,
  FrameKind.snapshotChunk,
  FrameKind.snapshotSummary,
  FrameKind.snapshotSummaryReply,
  FrameKind.snapshotAck,
]);

/** Queues frames from other stores until the next turn, then dispatches them by kind. */
export class FrameDispatcher {
  readonly inbox: Inbox;
  readonly #log: LogSink;
  readonly #inbound: InboundMessages;
  readonly #receiver: SnapshotReceiver;
  readonly #sender: SnapshotSender;
  readonly #failpoints: Failpoints;
  readonly #onFrame: ((storeId: StoreId, lane: Lane, kind: number, body: Uint8Array) => void) | undefined;

  constructor(options: {
    readonly bytesMax: number;
    readonly log: LogSink;
    readonly inbound: InboundMessages;
    readonly receiver: SnapshotReceiver;
    readonly sender: SnapshotSender;
    /** Receives the frames that the host does not handle. */
    readonly onFrame: ((storeId: StoreId, lane: Lane, kind: number, body: Uint8Array) => void) | undefined;
    readonly failpoints?: Failpoints | undefined;
  }) {
    this.inbox = new Inbox(options.bytesMax);
    this.#log = options.log;
    this.#inbound = options.inbound;
    this.#receiver = options.receiver;
    this.#sender = options.sender;
    this.#onFrame = options.onFrame;
    this.#failpoints = options.failpoints ?? noFailpoints;
  }

  /**
   * Returns false if the inbox is full and the frame was dropped. A snapshot frame is dispatched at once instead. If it
   * overtakes a queued part of its stream, the stream is refused and restarts.
   */
  enqueue(frame: InboxFrame): boolean {
    if (!this.#failpoints.take('inbox-full') && this.inbox.push(frame)) return true;
    if (!SNAPSHOT_FRAMES.has(frame.kind)) return false;
    this.#dispatchFrame(frame);
    return true;
  }

  /** Whether the last turn left frames in the inbox. */
  get hasMore(): boolean {
    return this.inbox.length > 0;
  }

  /** Dispatches the queued frames. A malformed frame is logged and skipped. */
  dispatch(): void {
    for (let frame = this.inbox.shift(); frame !== undefined; frame = this.inbox.shift()) {
      this.#dispatchFrame(frame);
      if (this.#failpoints.take('inbox-of-one')) return;
    }
  }

  #dispatchFrame(frame: InboxFrame): void {
    try {
      this.#handle(frame);
    } catch (cause) {
      if (!(cause instanceof DecodeError)) throw cause;
      const { storeId: from, kind } = frame;
      this.#log.log('warn', 'frame-refused', { from, kind, why: cause.message });
    }
  }

  #handle({ storeId, lane, kind, body }: InboxFrame): void {
    switch (kind) {
      case FrameKind.raft:
        this.#inbound.onRaft(storeId, body);
        return;
      case FrameKind.beat:
        this.#inbound.onHeartbeats(storeId, body);
        return;
      case FrameKind.beatAck:
        this.#inbound.onHeartbeatAcks(storeId, body);
        return;
      case FrameKind.voteRefusal:
        this.#inbound.onVoteRefusal(storeId, body);
        return;
      case FrameKind.snapshotOffer:
        this.#receiver.onOffer(storeId, body);
        return;
      case FrameKind.snapshotChunk:
        this.#receiver.onChunk(storeId, body);
        return;
      case FrameKind.snapshotSummary:
        this.#receiver.onSummary(storeId, body);
        return;
      case FrameKind.snapshotSummaryReply:
        this.#sender.onSummaryReply(storeId, body);
        return;
      case FrameKind.snapshotAck:
        this.#sender.onAck(storeId, body);
        return;
      default:
        this.#onFrame?.(storeId, lane, kind, body);
    }
  }
}
