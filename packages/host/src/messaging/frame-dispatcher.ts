import { DecodeError, type StoreId } from '@flotilla/base';
import { type Failpoints, type Lane, type LogSink, noFailpoints } from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import type { SnapshotReceiver } from '../snapshot/receiver.ts';
import type { SnapshotSender } from '../snapshot/sender.ts';
import type { InboundMessages } from './inbound.ts';
import { Inbox, type InboxFrame } from './inbox.ts';

/** A snapshot cannot continue without one of these. If no further frame follows, only its timeout would reveal the loss. */
const SNAPSHOT_PARTS: ReadonlySet<number> = new Set([
  FrameKind.snapshotChunk,
  FrameKind.snapshotSummary,
  FrameKind.snapshotSummaryReply,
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
  /** The kind of the last dropped part of a snapshot, by the store that sent it. */
  readonly #lostParts = new Map<StoreId, number>();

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

  /** Drops the frame if the inbox is full. Returns whether a turn is needed. */
  enqueue(frame: InboxFrame): boolean {
    if (!this.#failpoints.take('inbox-full') && this.inbox.push(frame)) return true;
    if (SNAPSHOT_PARTS.has(frame.kind)) this.#lostParts.set(frame.storeId, frame.kind);
    return this.#lostParts.size > 0;
  }

  /** Whether the last turn left frames in the inbox. */
  get hasMore(): boolean {
    return this.inbox.length > 0 || this.#lostParts.size > 0;
  }

  /** Dispatches the queued frames. A malformed frame is logged and skipped. */
  dispatch(): void {
    for (let frame = this.inbox.shift(); frame !== undefined; frame = this.inbox.shift()) {
      try {
        this.#handle(frame);
      } catch (cause) {
        if (!(cause instanceof DecodeError)) throw cause;
        const { storeId: from, kind } = frame;
        this.#log.log('warn', 'frame-refused', { from, kind, why: cause.message });
      }
      if (this.#failpoints.take('inbox-of-one')) return;
    }
    // After the queued frames, because they may include the offer of the stream.
    if (this.#lostParts.size > 0) this.#endBrokenStreams();
  }

  #endBrokenStreams(): void {
    for (const [storeId, kind] of this.#lostParts) {
      if (kind === FrameKind.snapshotSummaryReply) this.#sender.dropped(storeId);
      else this.#receiver.refuseAll(storeId, 'the inbox was full');
    }
    this.#lostParts.clear();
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
