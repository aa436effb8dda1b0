import {
  type Message,
  prefixEnd,
  type RaftId,
  type SnapshotMeta,
  type StoreId,
  type TransferPart,
  TransferWindow,
  Writer,
} from '@flotilla/base';
import {
  type Failpoints,
  type Hasher,
  isViewUnavailable,
  Lane,
  type LogSink,
  noFailpoints,
  type PeerLinks,
  type StateSnapshot,
  type StateStore,
} from '@flotilla/ports';
import {
  FrameKind,
  limits,
  readSnapshotAck,
  readSnapshotSummaryReply,
  SnapshotAckStatus,
  writeSnapshotChunk,
  writeSnapshotMeta,
  writeSnapshotOffer,
  writeSnapshotSummary,
} from '@flotilla/wire';
import type { BackgroundScheduler } from '../background/background-scheduler.ts';
import type { ApplyBacklog } from '../disk/apply-backlog.ts';
import { decodeMeta, generationPrefix, metaKey, type ReplicaMeta } from '../replica/layout.ts';
import type { Replica } from '../replica/replica.ts';
import type { HostTuning } from '../tuning.ts';
import { extendBackoff } from './backoffs.ts';
import { addToDigest, type Chunk, scanItems } from './chunks.ts';
import { splitIntoSegments } from './segments.ts';
import { SummarizedChunks } from './summarized-chunks.ts';

/** Half of what the bulk lane queues. */
const WINDOW_BYTES_MAX = 8_388_608;

interface Stream {
  readonly id: number;
  readonly replica: Replica;
  readonly message: Message;
  readonly storeId: StoreId;
  readonly view: StateSnapshot;
  /** The applied index of the view. */
  readonly index: number;
  readonly end: Uint8Array | undefined;
  /** The first key of the next chunk, with prefix; undefined after the last chunk. */
  cursor: Uint8Array | undefined;
  nextChunk: number;
  acknowledged: number;
  /** Each chunk counts as a full one. */
  readonly window: TransferWindow;
  readonly unacknowledged: TransferPart[];
  readBytes: number;
  /** Undefined unless the snapshot is incremental. */
  readonly summarized: SummarizedChunks | undefined;
  /** The lane was full, so no further chunk is read until the next tick. */
  isBlocked: boolean;
  digest: number;
  /** When the last acknowledgement arrived, for the timeout. */
  acknowledgedAt: number;
}

/**
 * Streams a replica's durable state to a follower that needs compacted entries. It reads a consistent view
 * that contains its own applied index, so the replica is never blocked. A broken stream is not resumed: the
 * Raft core is notified and requests a new one.
 */
export class SnapshotSender {
  /** Snapshots that the receiver staged durably, whether or not it installed them. */
  sent = 0;
  /** Snapshots that were aborted or rejected. */
  failed = 0;
  readonly #links: PeerLinks;
  readonly #stateStore: StateStore;
  readonly #hasher: Hasher;
  readonly #backlog: ApplyBacklog;
  readonly #tuning: HostTuning;
  readonly #log: LogSink;
  readonly #reported: (replica: Replica) => void;
  readonly #guard: (replica: Replica, work: () => void) => void;
  readonly #now: () => number;
  readonly #failpoints: Failpoints;
  readonly #streams = new Map<number, Stream>();
  readonly #background: BackgroundScheduler;
  #lastId = 0;

  constructor(options: {
    readonly links: PeerLinks;
    readonly backlog: ApplyBacklog;
    readonly stateStore: StateStore;
    readonly hasher: Hasher;
    readonly tuning: HostTuning;
    readonly log: LogSink;
    readonly background: BackgroundScheduler;
    /** Called after the result of a snapshot was reported to the Raft core. */
    readonly reported: (replica: Replica) => void;
    /** See `ReplicaRunner.guard`. */
    readonly guard: (replica: Replica, work: () => void) => void;
    readonly now: () => number;
    readonly failpoints?: Failpoints | undefined;
  }) {
    this.#links = options.links;
    this.#backlog = options.backlog;
    this.#stateStore = options.stateStore;
    this.#hasher = options.hasher;
    this.#tuning = options.tuning;
    this.#log = options.log;
    this.#reported = options.reported;
    this.#guard = options.guard;
    this.#now = options.now;
    this.#failpoints = options.failpoints ?? noFailpoints;
    this.#background = options.background;
  }

  get active(): number {
    return this.#streams.size;
  }

  start(replica: Replica, message: Message, storeId: StoreId): void {
    for (const stream of this.#streams.values()) {
      if (stream.replica === replica && stream.storeId === storeId) this.#end(stream);
    }
    const isFull = !this.#hasSlot(replica, message.to) || this.#failpoints.take('snapshot-no-view');
    const isBackingOff = this.#now() < (replica.snapshotBackoffs.get(message.to)?.until ?? 0);
    const isPaused = this.#backlog.isPaused(replica, message.to);
    const mayBegin = !isFull && !isPaused && !isBackingOff && this.#links.isUp(storeId);
    const view = mayBegin ? this.#stateStore.snapshot() : undefined;
    const meta = view === undefined ? undefined : metaIn(view, replica);
    if (view === undefined || meta === undefined) {
      view?.close();
      this.#report(replica, message.to, false);
      return;
    }
    const prefix = generationPrefix(replica.group, replica.generation);
    const isIncremental = this.#tuning.incrementalSnapshots !== false && !isNewVoter(replica, message.to);
    const stream: Stream = {
      id: ++this.#lastId,
      replica,
      message,
      storeId,
      view,
      index: meta.appliedIndex,
      end: prefixEnd(prefix),
      cursor: prefix,
      nextChunk: 0,
      acknowledged: 0,
      window: new TransferWindow(WINDOW_BYTES_MAX),
      unacknowledged: [],
      readBytes: 0,
      summarized: isIncremental ? new SummarizedChunks() : undefined,
      isBlocked: false,
      digest: 0,
      acknowledgedAt: this.#now(),
    };
    this.#streams.set(stream.id, stream);
    this.#log.log('info', 'snapshot-send', {
      group: replica.name,
      to: storeId,
      index: meta.appliedIndex,
      stream: stream.id,
    });
    const offered = this.#offer(stream, {
      index: meta.appliedIndex,
      term: meta.appliedTerm,
      confState: meta.confState,
      data: new Uint8Array(0),
    });
    if (!offered) {
      // The bulk lane may stay down while the consensus lane works.
      extendBackoff(replica.snapshotBackoffs, message.to, this.#now());
      this.#fail(stream);
      return;
    }
    replica.retention.retain(message.to, 0);
  }

  /** Called after each turn, which may have opened a window. */
  turn(): void {
    if (this.#streams.size > 0) this.#background.schedule('snapshot', this.#step);
  }

  /** Sends at most one chunk. Returns the bytes that it read. */
  readonly #step = (): number => {
    for (const stream of this.#streams.values()) {
      const { readBytes } = stream;
      if (stream.isBlocked || !this.#sendNext(stream)) continue;
      // Round robin among the streams.
      this.#streams.delete(stream.id);
      this.#streams.set(stream.id, stream);
      this.turn();
      return stream.readBytes - readBytes;
    }
    return 0;
  };

  onAck(storeId: StoreId, body: Uint8Array): void {
    const ack = readSnapshotAck(body);
    const stream = this.#streams.get(ack.stream);
    if (stream === undefined || stream.storeId !== storeId) return;
    stream.acknowledgedAt = this.#now();
    if (ack.verdict === SnapshotAckStatus.next) {
      if (ack.number + 1 > stream.acknowledged)
        stream.acknowledged = Math.min(ack.number + 1, stream.nextChunk);
      const { unacknowledged, window, nextChunk, acknowledged } = stream;
      for (const part of unacknowledged.splice(0, unacknowledged.length - (nextChunk - acknowledged)))
        window.acknowledge(part, this.#now(), this.#background.queueMs);
      stream.summarized?.releaseBefore(stream.acknowledged);
      return;
    }
    const isComplete = ack.verdict === SnapshotAckStatus.done;
    const { replica, message } = stream;
    if (isComplete) {
      this.sent++;
      replica.snapshotBackoffs.delete(message.to);
    } else {
      this.failed++;
      extendBackoff(replica.snapshotBackoffs, message.to, this.#now());
    }
    this.#end(stream);
    this.#report(replica, message.to, isComplete);
  }

  onSummaryReply(storeId: StoreId, body: Uint8Array): void {
    const reply = readSnapshotSummaryReply(body);
    const stream = this.#streams.get(reply.stream);
    if (stream?.storeId !== storeId) return;
    if (stream.summarized?.onReply(reply) === false)
      this.#abandon(stream, 'the reply to a summary is missing');
  }

  dropped(storeId: StoreId): void {
    for (const stream of [...this.#streams.values()]) {
      if (stream.storeId === storeId) this.#fail(stream);
    }
  }

  /** Ends the streams of a replica that lost leadership or switched to another generation. */
  forget(replica: Replica): void {
    replica.retention.clear();
    replica.snapshotBackoffs.clear();
    for (const stream of [...this.#streams.values()]) if (stream.replica === replica) this.#end(stream);
  }

  /** Retries blocked streams, and ends those that timed out or that the log can no longer follow. */
  tick(): void {
    const before = this.#now() - this.#tuning.snapshotSilenceMs;
    for (const stream of [...this.#streams.values()]) {
      if (stream.acknowledgedAt < before || this.#failpoints.take('snapshot-given-up')) this.#fail(stream);
      else if (stream.index + 1 < stream.replica.raft.firstIndex)
        this.#abandon(stream, 'the group wrote more during the transfer than its log can hold');
      else stream.isBlocked = false;
    }
  }

  /**
   * Whether another snapshot stream may start. Read replicas share one slot, so that their slow links cannot delay
   * the recovery of a voter.
   */
  #hasSlot({ membership }: Replica, to: RaftId): boolean {
    const streams = [...this.#streams.values()];
    if (streams.length >= this.#tuning.snapshotsOutMax) return false;
    if (!membership.isReadReplica(to)) return true;
    return !streams.some(({ replica, message }) => replica.membership.isReadReplica(message.to));
  }

  #fail(stream: Stream): void {
    this.failed++;
    this.#end(stream);
    this.#report(stream.replica, stream.message.to, false);
  }

  /**
   * Fails the stream with a backoff: the write load may persist, and the receiver must delete what it has
   * staged.
   */
  #abandon(stream: Stream, why: string): void {
    const { replica, message, storeId } = stream;
    this.#log.log('warn', 'snapshot-abandoned', { group: replica.name, to: storeId, why });
    extendBackoff(replica.snapshotBackoffs, message.to, this.#now());
    this.#fail(stream);
  }

  #report(replica: Replica, to: number, ok: boolean): void {
    if (!replica.isLeader) return;
    replica.raft.reportSnapshot(to, ok);
    this.#reported(replica);
  }

  #end(stream: Stream): void {
    stream.view.close();
    this.#streams.delete(stream.id);
  }

  #offer(stream: Stream, meta: SnapshotMeta): boolean {
    const metaOut = new Writer(256);
    writeSnapshotMeta(metaOut, meta);
    const out = new Writer(512);
    writeSnapshotOffer(out, {
      group: stream.replica.group,
      from: stream.message.from,
      to: stream.message.to,
      stream: stream.id,
      term: stream.message.term,
      meta: metaOut.take(),
      hashesChunks: true,
    });
    return this.#links.send(stream.storeId, Lane.bulk, FrameKind.snapshotOffer, out.take(), 'normal');
  }

  /** Sends the next part of a stream. Returns false if it has to wait for its receiver or its lane. */
  #sendNext(stream: Stream): boolean {
    const { summarized, cursor, nextChunk } = stream;
    const chunks = Math.max(
      this.#tuning.snapshotWindow,
      Math.floor(stream.window.bytes / limits.snapshotChunkBytes),
    );
    const window = this.#failpoints.take('snapshot-window-of-one') ? 1 : chunks;
    const compared = summarized?.sendable(nextChunk, window);
    if (compared !== undefined) return this.#sendChunk(stream, compared);
    const isFull = summarized?.isFull ?? nextChunk - stream.acknowledged >= window;
    const chunk = cursor === undefined || isFull ? undefined : this.#readChunk(stream, cursor);
    if (chunk === undefined) return false;
    const isSent =
      summarized === undefined
        ? this.#sendChunk(stream, chunk)
        : this.#sendSummary(stream, summarized, chunk);
    if (!isSent) return false;
    stream.digest = chunk.digest;
    stream.cursor = chunk.next;
    stream.readBytes += chunk.items.length;
    stream.replica.retention.retain(stream.message.to, stream.readBytes);
    return true;
  }

  #sendSummary(stream: Stream, summarized: SummarizedChunks, chunk: Chunk): boolean {
    const segments = splitIntoSegments(this.#hasher, chunk.items);
    const out = new Writer();
    writeSnapshotSummary(out, { stream: stream.id, number: summarized.nextNumber, segments });
    if (!this.#send(stream, FrameKind.snapshotSummary, out)) return false;
    summarized.add(chunk, segments);
    return true;
  }

  #sendChunk(stream: Stream, { items, next, digest }: Chunk): boolean {
    const out = new Writer(items.length + 32);
    writeSnapshotChunk(out, {
      stream: stream.id,
      number: stream.nextChunk,
      last: next === undefined,
      digest,
      items,
    });
    if (!this.#send(stream, FrameKind.snapshotChunk, out)) return false;
    stream.nextChunk++;
    stream.unacknowledged.push(stream.window.send(limits.snapshotChunkBytes, this.#now()));
    return true;
  }

  #send(stream: Stream, kind: FrameKind, out: Writer): boolean {
    stream.isBlocked = !this.#links.send(stream.storeId, Lane.bulk, kind, out.take(), 'normal');
    return !stream.isBlocked;
  }

  /** Returns undefined if the read failed, which ends the stream. */
  #readChunk(stream: Stream, from: Uint8Array): Chunk | undefined {
    let chunk: Chunk | undefined;
    this.#guard(stream.replica, () => {
      try {
        chunk = this.#nextChunk(stream, from);
      } catch (cause) {
        if (!isViewUnavailable(cause)) throw cause;
        // The next stream starts from a newer state.
        this.#abandon(stream, cause.message);
      }
    });
    return chunk;
  }

  #nextChunk(stream: Stream, from: Uint8Array): Chunk {
    const bytesMax = this.#failpoints.take('snapshot-chunk-of-one') ? 0 : limits.snapshotChunkBytes;
    const { items, next } = scanItems(stream.view, from, stream.end, bytesMax);
    return { items, next, digest: addToDigest(this.#hasher, stream.digest, items) };
  }
}

/** Whether the member is being added and has acknowledged nothing, so that it has no state to reuse. */
function isNewVoter({ raft, membership }: Replica, raftId: RaftId): boolean {
  const progress = raft.status().progress.get(raftId);
  return progress?.isLearner === true && progress.match === 0 && !membership.isReadReplica(raftId);
}

/** Reads the replica's metadata from the view; undefined if it is absent. */
function metaIn(view: StateSnapshot, replica: Replica): ReplicaMeta | undefined {
  try {
    const stored = view.get(metaKey(replica.group, replica.generation));
    return stored === undefined ? undefined : decodeMeta(stored);
  } catch (cause) {
    // Only a few views may be open at once, so none may leak.
    view.close();
    throw cause;
  }
}
