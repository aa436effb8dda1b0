import { assert, DecodeError, type StoreId, Writer } from '@flotilla/base';
import {
  type Clock,
  type Compressor,
  type Failpoints,
  type Hasher,
  Lane,
  type Socket,
  type SocketHandler,
  type TimerId,
  type Timers,
  type Urgency,
} from '@flotilla/ports';
import {
  beginFrame,
  FRAME_HEADER_BYTES,
  FrameKind,
  type Hello,
  limits,
  openFrame,
  sealFrame,
} from '@flotilla/wire';
import { FrameCompressor } from './compression.ts';
import { LaneQueue } from './lane-queue.ts';
import type { Traffic } from './traffic.ts';
import type { PeerMeshTuning } from './tuning.ts';

/** The services and callbacks that the peer mesh provides to a link. */
export interface LinkOwner {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly hasher: Hasher;
  readonly compressor: Compressor;
  readonly tuning: PeerMeshTuning;
  readonly traffic: Traffic;
  readonly failpoints: Failpoints;
  /** Called when a dialled socket opens and the hello can be sent. */
  opened(link: Link): void;
  /** Called for each frame, in any phase. Throwing `DecodeError` closes the link. */
  received(link: Link, kind: number, body: Uint8Array): void;
  /** Called once, when the link closes. */
  closed(link: Link, reason: string): void;
}

/**
 * One connection to another store: framing, the send queue and liveness tracking. The peer mesh identifies
 * the peer from the first frames.
 */
export class Link implements SocketHandler {
  /** For an accepted link, unknown until the hello arrives. */
  lane: number;
  readonly dialled: boolean;
  phase: 'connecting' | 'greeting' | 'up' | 'closed' = 'connecting';
  /** The peer's hello or welcome, once the link is up. */
  hello: Hello | undefined;
  /** Monotonic time at which a frame, or part of one, last arrived. */
  lastReceivedAtMs: number;
  /** Monotonic time of the last pong; initially, of the end of the handshake. */
  lastPongAtMs = 0;
  upAtMs = 0;
  /** The cluster ID that the peer last reported; empty if it has none. */
  clusterId = '';
  /** The other side accepted the connection. */
  wasOpen = false;
  /** The close is expected and is not logged. */
  quiet = false;
  /** The address book revision last sent to the peer. */
  bookRevision = 0;
  readonly #owner: LinkOwner;
  readonly #compressor: FrameCompressor;
  #queue: LaneQueue;
  #socket: Socket | undefined;
  #deadline: TimerId | undefined;
  /** The last receive time when the deadline was set. */
  #silentSince = 0;
  #drain: TimerId | undefined;
  /** The socket's received byte count at `lastReceivedAtMs`. */
  #receivedBytes = 0;
  /** The total that `checkPartialFrame` has found. */
  partialBytes = 0;

  constructor(owner: LinkOwner, lane: number, dialled: boolean) {
    this.#owner = owner;
    this.lane = lane;
    this.dialled = dialled;
    this.lastReceivedAtMs = owner.clock.monoMs();
    this.#compressor = new FrameCompressor(owner.compressor, owner.tuning.packing, owner.failpoints);
    this.#queue = new LaneQueue(0, 0);
  }

  get remoteAddress(): string {
    return this.#socket?.remoteAddress ?? '';
  }

  /** Something listens at the dialled address, even if TLS or the upgrade has failed. */
  get wasAccepted(): boolean {
    return this.wasOpen || this.#socket?.wasAccepted === true;
  }

  get provenStoreId(): StoreId | undefined {
    return this.#socket?.provenStoreId;
  }

  /** Unsent bytes in the queue and in the socket. */
  get queuedBytes(): number {
    return this.#queue.bytes + (this.#socket?.bufferedBytes ?? 0);
  }

  attach(socket: Socket): void {
    this.#socket = socket;
    if (this.phase === 'closed') socket.close('no longer needed');
  }

  /** Starts the handshake timeout. */
  startHandshake(): void {
    this.phase = 'greeting';
    this.wasOpen = true;
    this.expectWithin(this.#owner.tuning.handshakeMs, 'handshake timed out');
  }

  becomeUp(hello: Hello): void {
    assert(this.phase === 'greeting', () => `a link in phase ${this.phase} became up`);
    this.#clearDeadline();
    this.phase = 'up';
    this.#socket?.vouch('member');
    // Each list has an item for every store, and only the handshake needs them.
    this.hello = { ...hello, addressBook: [], lineage: hello.lineage && { ...hello.lineage, peers: [] } };
    this.clusterId = hello.clusterId;
    const { consensusQueueBytes, bulkQueueBytes, urgentReserveBytes } = this.#owner.tuning;
    const queueBytes = this.lane === Lane.consensus ? consensusQueueBytes : bulkQueueBytes;
    this.#queue = new LaneQueue(queueBytes, urgentReserveBytes);
    this.upAtMs = this.#owner.clock.monoMs();
    this.lastPongAtMs = this.upAtMs;
  }

  /**
   * Counts a partial frame as activity. On a slow network one frame can outlast the keepalive timeout and
   * delay all pings.
   */
  checkPartialFrame(): void {
    const bytes = (this.#socket?.receivedBytes ?? 0) - this.#receivedBytes;
    if (bytes <= 0) return;
    this.partialBytes += bytes;
    this.#recordActivity();
  }

  #recordActivity(): void {
    this.lastReceivedAtMs = this.#owner.clock.monoMs();
    this.#receivedBytes = this.#socket?.receivedBytes ?? 0;
  }

  /**
   * Closes the link unless, within `ms`, its handshake completes or, if it is up, any data arrives. A pending
   * deadline is not extended.
   */
  expectWithin(ms: number, reason: string): void {
    this.checkPartialFrame();
    if (this.#deadline !== undefined && this.#silentSince === this.lastReceivedAtMs) return;
    this.#clearDeadline();
    this.#silentSince = this.lastReceivedAtMs;
    this.#deadline = this.#owner.timers.set(ms, () => {
      this.#deadline = undefined;
      this.checkPartialFrame();
      if (this.phase === 'greeting' || this.lastReceivedAtMs === this.#silentSince) this.abort(reason);
    });
  }

  onOpen(): void {
    if (this.phase === 'connecting') this.#owner.opened(this);
  }

  onMessage(bytes: Uint8Array): void {
    if (this.phase === 'closed') return;
    const { traffic } = this.#owner;
    this.#recordActivity();
    traffic.framesReceived++;
    traffic.bytesReceived += bytes.length;
    try {
      const { kind, body } = openFrame(bytes, this.#owner.hasher, limits.peerFrameBytes + FRAME_HEADER_BYTES);
      if (kind === FrameKind.packed && this.phase === 'up') {
        const unpacked = this.#compressor.decompress(body);
        this.#owner.received(this, unpacked.kind, unpacked.body);
      } else {
        this.#owner.received(this, kind, body);
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      traffic.framesBad++;
      this.abort(`a bad frame: ${error.message}`);
    }
  }

  onClose(reason: string): void {
    this.#end(reason);
  }

  /** Closes gracefully. */
  close(reason: string): void {
    if (this.phase === 'closed') return;
    this.#socket?.close(reason);
    this.#end(reason);
  }

  /** Closes immediately, for a dead or misbehaving peer. */
  abort(reason: string): void {
    if (this.phase === 'closed') return;
    this.#socket?.terminate();
    this.#end(reason);
  }

  /** Like `abort`, but first tries to send the reason, without waiting for another turn of the event loop. */
  abortWithNotice(reason: string): void {
    this.#socket?.close(reason);
    this.#socket?.flush?.();
    this.abort(reason);
  }

  /** Queues one frame. Returns false if the link is not up or the queue is full. */
  send(kind: number, body: Uint8Array, urgency: Urgency): boolean {
    assert(body.length <= limits.peerFrameBytes, () => `a body of ${body.length} bytes does not fit a frame`);
    const socket = this.#socket;
    if (this.phase !== 'up' || socket === undefined) return false;
    const { failpoints, tuning, traffic } = this.#owner;
    const waits = failpoints.take('frame-waits');
    // Fast path: bypass the queue if it is empty and the socket has capacity.
    if (this.#queue.isEmpty && socket.bufferedBytes < tuning.socketBytes && !waits) {
      this.#write(socket, this.#frame(kind, body));
      return true;
    }
    if (failpoints.take('frame-dropped') || !this.#queue.push(this.#frame(kind, body), urgency)) {
      traffic.framesDropped++;
      return false;
    }
    if (waits) this.#flushLater();
    else this.#flush();
    return true;
  }

  /** Bypasses the queue, for handshake frames and pings, which are small and must not wait. */
  sendNow(kind: number, write: (out: Writer) => void): void {
    if (this.phase === 'closed' || this.#socket === undefined) return;
    const out = new Writer();
    beginFrame(out);
    write(out);
    this.#write(this.#socket, sealFrame(out, kind, this.#owner.hasher, true));
  }

  #frame(kind: number, body: Uint8Array): Uint8Array {
    const packed = this.#compressor.compress(this.lane, kind, body, this.remoteAddress);
    const sent = packed ?? body;
    const out = new Writer(FRAME_HEADER_BYTES + sent.length);
    beginFrame(out);
    out.raw(sent);
    return sealFrame(out, packed === undefined ? kind : FrameKind.packed, this.#owner.hasher, true);
  }

  #write(socket: Socket, frame: Uint8Array): void {
    this.#owner.traffic.framesSent++;
    this.#owner.traffic.bytesSent += frame.length;
    socket.send(frame);
    if (frame.length >= this.#owner.tuning.promptBytes) socket.flush?.();
  }

  /** Writes queued frames while the socket has capacity. Sockets have no drain event, so the link polls. */
  #flush(): void {
    const socket = this.#socket;
    if (socket === undefined || this.phase !== 'up') return;
    const { tuning } = this.#owner;
    while (!this.#queue.isEmpty && socket.bufferedBytes < tuning.socketBytes) {
      this.#write(socket, this.#queue.shift() as Uint8Array);
    }
    if (!this.#queue.isEmpty) this.#flushLater();
  }

  #flushLater(): void {
    const { tuning, timers } = this.#owner;
    this.#drain ??= timers.set(tuning.drainPollMs, () => {
      this.#drain = undefined;
      this.#flush();
    });
  }

  #clearDeadline(): void {
    if (this.#deadline !== undefined) this.#owner.timers.clear(this.#deadline);
    this.#deadline = undefined;
  }

  #end(reason: string): void {
    if (this.phase === 'closed') return;
    this.#clearDeadline();
    if (this.#drain !== undefined) this.#owner.timers.clear(this.#drain);
    this.#drain = undefined;
    this.#queue.clear();
    // Set before the callback, so that the peer mesh sees a closed link.
    this.phase = 'closed';
    this.#owner.closed(this, reason);
  }
}
