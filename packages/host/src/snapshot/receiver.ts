import {
  CorruptionError,
  concatBytes,
  DecodeError,
  EMPTY_BYTES,
  type Message,
  MessageKind,
  prefixEnd,
  Reader,
  type SnapshotMeta,
  type StoreId,
  Writer,
} from '@flotilla/base';
import {
  type DiskSpace,
  type Failpoints,
  type Hasher,
  ingest,
  Lane,
  type LogSink,
  noFailpoints,
  type PeerLinks,
  type SortedRecords,
  type StateStore,
} from '@flotilla/ports';
import {
  FrameKind,
  readSnapshotChunk,
  readSnapshotMeta,
  readSnapshotOffer,
  readSnapshotSummary,
  SNAPSHOT_SUMMARIES_MAX,
  SnapshotAckStatus,
  type SnapshotChunk,
  type SnapshotOffer,
  type SnapshotSummary,
  writeSnapshotAck,
  writeSnapshotSummaryReply,
} from '@flotilla/wire';
import type { BackgroundScheduler } from '../background/background-scheduler.ts';
import type { PendingCommits } from '../disk/pending-commits.ts';
import { decodeMeta, generationPrefix, metaKey } from '../replica/layout.ts';
import type { Replica } from '../replica/replica.ts';
import { plainMessage } from '../replication/heartbeats.ts';
import type { HostTuning } from '../tuning.ts';
import { addToDigest } from './chunks.ts';
import { findSegment } from './segments.ts';
import { stagedChunk } from './staged-chunk.ts';

interface Stream {
  readonly offer: SnapshotOffer;
  readonly meta: SnapshotMeta;
  readonly replica: Replica;
  readonly storeId: StoreId;
  readonly generation: number;
  nextChunk: number;
  /** Nothing is staged from this key on. */
  cursor: Uint8Array;
  /** Summaries that wait for their comparison. */
  readonly summaries: SnapshotSummary[];
  /** The items found in the local state, for each compared chunk from `nextChunk` on. */
  readonly reused: Uint8Array[];
  reusedBytes: number;
  /** Bytes staged but not yet durable. */
  pendingBytes: number;
  /**
   * The chunk to acknowledge next, cumulatively. Never the last chunk, which gets the final status instead.
   */
  unacknowledged: number | undefined;
  digest: number;
  /** When the last chunk arrived. A sender may abort without notice. */
  receivedAt: number;
}

/**
 * Receives a snapshot and stages it under an unreferenced generation. Once all of it is durable,
 * `SnapshotInstaller` takes over. The old state remains in use until installation, so a broken stream does no
 * harm.
 */
export class SnapshotReceiver {
  /** Bytes of complete snapshots that were copied from the local state instead of being received. */
  reusedBytes = 0;
  readonly #links: PeerLinks;
  readonly #stateStore: StateStore;
  readonly #hasher: Hasher;
  readonly #tuning: HostTuning;
  readonly #log: LogSink;
  readonly #background: BackgroundScheduler;
  readonly #find: (offer: SnapshotOffer, storeId: StoreId) => Replica | undefined;
  readonly #disk: DiskSpace;
  readonly #complete: (replica: Replica, message: Message) => void;
  readonly #guard: (replica: Replica, work: () => void) => void;
  readonly #commits: PendingCommits;
  readonly #failed: (cause: Error) => void;
  readonly #now: () => number;
  readonly #failpoints: Failpoints;
  /** One stream per sender and stream id. */
  readonly #streams = new Map<string, Stream>();
  #stopped = false;

  constructor(options: {
    readonly links: PeerLinks;
    readonly stateStore: StateStore;
    readonly hasher: Hasher;
    readonly tuning: HostTuning;
    readonly log: LogSink;
    readonly background: BackgroundScheduler;
    readonly find: (offer: SnapshotOffer, storeId: StoreId) => Replica | undefined;
    readonly disk: DiskSpace;
    /**
     * Offers the snapshot to the Raft core. It is either durably staged or already covered by the applied
     * state.
     */
    readonly complete: (replica: Replica, message: Message) => void;
    /** See `ReplicaRunner.guard`. */
    readonly guard: (replica: Replica, work: () => void) => void;
    readonly commits: PendingCommits;
    readonly failed: (cause: Error) => void;
    readonly now: () => number;
    readonly failpoints?: Failpoints | undefined;
  }) {
    this.#links = options.links;
    this.#stateStore = options.stateStore;
    this.#hasher = options.hasher;
    this.#tuning = options.tuning;
    this.#log = options.log;
    this.#background = options.background;
    this.#find = options.find;
    this.#disk = options.disk;
    this.#complete = options.complete;
    this.#guard = options.guard;
    this.#commits = options.commits;
    this.#failed = options.failed;
    this.#now = options.now;
    this.#failpoints = options.failpoints ?? noFailpoints;
  }

  get active(): number {
    return this.#streams.size;
  }

  /** Ignores commits that complete from now on. */
  stop(): void {
    this.#stopped = true;
  }

  /** Aborts the streams that timed out, to free their slots. */
  tick(): void {
    const before = this.#now() - this.#tuning.snapshotSilenceMs;
    for (const [key, stream] of this.#streams) {
      if (stream.receivedAt < before) this.#refuse(key, stream, stream.nextChunk, 'the sender timed out');
    }
  }

  onOffer(storeId: StoreId, body: Uint8Array): void {
    const offer = readSnapshotOffer(body);
    const meta = readSnapshotMeta(new Reader(offer.meta));
    const replica = this.#find(offer, storeId);
    const refused =
      replica === undefined ||
      replica.staging.staged !== undefined ||
      offer.term < replica.raft.term ||
      meta.index <= replica.applied.index ||
      this.#disk.freeBytes() <= this.#tuning.diskLowBytes ||
      this.#failpoints.take('snapshot-offer-refused');
    if (refused) {
      // The replica is already up to date, but its last response may have been lost. The core reports its
      // index, so that the leader stops offering the same snapshot.
      if (
        replica !== undefined &&
        replica.staging.staged === undefined &&
        meta.index <= replica.applied.index
      )
        this.#complete(replica, snapshotMessage(offer, meta));
      this.#ack(storeId, offer.stream, 0, SnapshotAckStatus.refused);
      return;
    }
    for (const [key, stream] of this.#streams) if (stream.replica === replica) this.#drop(key, stream);
    if (this.#streams.size >= this.#tuning.snapshotsInMax) {
      this.#ack(storeId, offer.stream, 0, SnapshotAckStatus.refused);
      return;
    }
    this.#log.log('info', 'snapshot-receive', { group: replica.name, from: storeId, index: meta.index });
    const generation = replica.staging.allocateGeneration();
    this.#streams.set(`${storeId} ${offer.stream}`, {
      offer: { ...offer, meta: offer.meta.slice() },
      meta: { ...meta, data: meta.data.slice() },
      replica,
      storeId,
      generation,
      nextChunk: 0,
      cursor: generationPrefix(replica.group, generation),
      summaries: [],
      reused: [],
      reusedBytes: 0,
      pendingBytes: 0,
      unacknowledged: undefined,
      digest: 0,
      receivedAt: this.#now(),
    });
  }

  onSummary(storeId: StoreId, body: Uint8Array): void {
    const summary = readSnapshotSummary(body);
    const key = `${storeId} ${summary.stream}`;
    const stream = this.#streams.get(key);
    if (stream === undefined) {
      this.#ack(storeId, summary.stream, summary.number, SnapshotAckStatus.refused);
      return;
    }
    stream.receivedAt = this.#now();
    const ahead = stream.reused.length + stream.summaries.length;
    if (summary.number === stream.nextChunk + ahead && ahead < SNAPSHOT_SUMMARIES_MAX)
      stream.summaries.push(summary);
    else this.#refuse(key, stream, summary.number, 'a summary is out of sequence');
  }

  /** Compares one summary per stream and turn, to limit client latency. Returns whether more are waiting. */
  turn(): boolean {
    if (this.#streams.size === 0) return false;
    for (const [key, stream] of this.#streams) {
      const summary = stream.summaries.shift();
      if (summary !== undefined) this.#guard(stream.replica, () => this.#compare(key, stream, summary));
    }
    return [...this.#streams.values()].some(({ summaries }) => summaries.length > 0);
  }

  onChunk(storeId: StoreId, body: Uint8Array): void {
    const chunk = readSnapshotChunk(body);
    const key = `${storeId} ${chunk.stream}`;
    const stream = this.#streams.get(key);
    if (stream === undefined) {
      // The offer was lost or the stream was aborted. Without a response the sender would keep waiting.
      this.#ack(storeId, chunk.stream, chunk.number, SnapshotAckStatus.refused);
      return;
    }
    stream.receivedAt = this.#now();
    if (chunk.number !== stream.nextChunk) {
      this.#refuse(key, stream, chunk.number, 'a chunk is missing');
      return;
    }
    // Other writers may have filled the disk since the offer.
    const hasSpace = this.#disk.freeBytes() >= this.#tuning.diskFullBytes;
    const problem = hasSpace ? this.#stage(stream, chunk) : 'the disk is full';
    this.#background.charge('snapshot', 0, this.#now() - stream.receivedAt);
    if (problem !== undefined) {
      this.#refuse(key, stream, chunk.number, problem);
      return;
    }
    const { number, last } = chunk;
    const bytes = chunk.items.length + (stream.reused.shift()?.length ?? 0);
    stream.nextChunk++;
    stream.pendingBytes += bytes;
    if (!last) stream.unacknowledged = number;
    // Each flush writes a table, so it is expedited only while the sender waits for it.
    const urgency = last || this.#isAhead(stream) ? 'soon' : 'relaxed';
    const done = (failure: Error | undefined): void => {
      if (this.#stopped) return;
      if (failure !== undefined) {
        this.#failed(failure);
        return;
      }
      if (this.#streams.get(key) !== stream) return;
      stream.pendingBytes -= bytes;
      if (last) this.#guard(stream.replica, () => this.#finish(key, stream, number));
      else this.#acknowledgeChunks(stream);
    };
    this.#stateStore.commit(this.#commits.track(done), urgency);
    this.#acknowledgeChunks(stream);
  }

  dropped(storeId: StoreId): void {
    for (const [key, stream] of this.#streams) if (stream.storeId === storeId) this.#drop(key, stream);
  }

  forget(replica: Replica): void {
    for (const [key, stream] of this.#streams) if (stream.replica === replica) this.#drop(key, stream);
  }

  /**
   * Acknowledges the received chunks. This acknowledgement is only flow control, so it does not wait for the disk. A
   * checkpoint includes the writes of all groups, and one window per checkpoint would limit a busy store to a few
   * MB/s.
   */
  #acknowledgeChunks(stream: Stream): void {
    // A receiver yields to its clients by holding back the sender.
    if (this.#background.isContended) this.#background.schedule('snapshot', this.#acknowledgeAll);
    else this.#acknowledge(stream);
  }

  readonly #acknowledgeAll = (): number => {
    for (const stream of this.#streams.values()) this.#acknowledge(stream);
    return 0;
  };

  #acknowledge(stream: Stream): void {
    if (stream.unacknowledged === undefined || this.#isAhead(stream)) return;
    this.#ack(stream.storeId, stream.offer.stream, stream.unacknowledged, SnapshotAckStatus.next);
    stream.unacknowledged = undefined;
  }

  #isAhead({ pendingBytes }: Stream): boolean {
    return pendingBytes > (this.#stateStore.isCongested === true ? 0 : this.#tuning.snapshotAheadBytesMax);
  }

  /** Collects the segments that the replica already has, and tells the sender which they are. */
  #compare(key: string, stream: Stream, { number, segments }: SnapshotSummary): void {
    const current = generationPrefix(stream.replica.group, stream.replica.generation);
    const found = segments.map((segment) => findSegment(this.#hasher, this.#stateStore, current, segment));
    const items = concatBytes(...found.filter((each) => each !== undefined));
    stream.reused.push(items);
    stream.reusedBytes += items.length;
    const out = new Writer();
    const reused = found.map((each) => each !== undefined);
    writeSnapshotSummaryReply(out, { stream: stream.offer.stream, number, reused });
    if (!this.#links.send(stream.storeId, Lane.bulk, FrameKind.snapshotSummaryReply, out.take(), 'normal'))
      this.#refuse(key, stream, number, 'the reply to a summary could not be sent');
  }

  /** Writes the chunk's items under the new generation. Returns the problem if they are invalid. */
  #stage(stream: Stream, chunk: SnapshotChunk): string | undefined {
    const prefix = generationPrefix(stream.replica.group, stream.generation);
    let staged: SortedRecords;
    try {
      staged = stagedChunk(prefix, stream.cursor, chunk.items, stream.reused[0] ?? EMPTY_BYTES);
    } catch (cause) {
      if (!(cause instanceof DecodeError)) throw cause;
      return cause.message;
    }
    const digest = addToDigest(this.#hasher, stream.digest, staged.records);
    const isRefused = this.#failpoints.take('snapshot-chunk-refused');
    if (digest !== chunk.digest || isRefused) return 'the digest does not match';
    stream.digest = digest;
    stream.cursor = staged.to;
    ingest(this.#stateStore, staged);
    return undefined;
  }

  #finish(key: string, stream: Stream, number: number): void {
    const { replica, meta, offer, reusedBytes } = stream;
    let stored: Uint8Array | undefined;
    try {
      stored = this.#stateStore.get(metaKey(replica.group, stream.generation));
    } catch (cause) {
      if (!(cause instanceof CorruptionError)) throw cause;
      // Only the staged copy is affected, and the sender starts over.
      this.#refuse(key, stream, number, cause.message);
      return;
    }
    // The log will start at the offered index, so the state must be at exactly that entry.
    const stagedMeta = stored === undefined ? undefined : decodeMeta(stored);
    if (stagedMeta?.appliedIndex !== meta.index || stagedMeta.appliedTerm !== meta.term) {
      this.#refuse(
        key,
        stream,
        number,
        `the state is at index ${stagedMeta?.appliedIndex}, but the offer is at ${meta.index}`,
      );
      return;
    }
    this.reusedBytes += reusedBytes;
    if (reusedBytes > 0) this.#log.log('info', 'snapshot-incremental', { group: replica.name, reusedBytes });
    this.#streams.delete(key);
    replica.staging.stage({ meta, generation: stream.generation });
    this.#complete(replica, snapshotMessage(offer, meta));
    this.#ack(stream.storeId, offer.stream, number, SnapshotAckStatus.done);
  }

  #refuse(key: string, stream: Stream, number: number, why: string): void {
    this.#log.log('warn', 'snapshot-refused', { group: stream.replica.name, from: stream.storeId, why });
    this.#drop(key, stream);
    this.#ack(stream.storeId, stream.offer.stream, number, SnapshotAckStatus.refused);
  }

  #drop(key: string, stream: Stream): void {
    this.#streams.delete(key);
    releaseGeneration(this.#stateStore, stream.replica, stream.generation);
  }

  #ack(storeId: StoreId, stream: number, number: number, status: SnapshotAckStatus): void {
    const out = new Writer(16);
    writeSnapshotAck(out, { stream, number, verdict: status });
    this.#links.send(storeId, Lane.bulk, FrameKind.snapshotAck, out.take(), 'normal');
  }
}

function snapshotMessage({ from, to, term }: SnapshotOffer, snapshot: SnapshotMeta): Message {
  return { ...plainMessage(MessageKind.snap, from, to, term), snapshot };
}

/** Schedules the deletion of a generation that is no longer read. */
export function releaseGeneration(stateStore: StateStore, replica: Replica, generation: number): void {
  const prefix = generationPrefix(replica.group, generation);
  const end = prefixEnd(prefix);
  if (end !== undefined) stateStore.release(prefix, end);
}
