import type { Socket as NetSocket } from 'node:net';
import { assert, plainBytes, type StoreId } from '@flotilla/base';
import type { Credential, Socket, SocketHandler, TrustLevel } from '@flotilla/ports';
import type { WebSocket } from 'ws';
import { ReadThrottle, type ReadThrottleOptions } from '../admission/read-throttle.ts';
import { realTimers } from '../platform/real-timers.ts';
import { provenName } from '../tls/peer-verification.ts';
import { isUntrusted, lacksTls } from '../tls/tls-errors.ts';
import {
  IMMEDIATE_MESSAGE_BYTES_MAX,
  SMALL_MESSAGE_BYTES_MAX,
  smallFrame,
  writeFrameNow,
} from './small-frame.ts';

/** The RFC 6455 close codes sent here. ws itself sends 1002, 1007, 1008 and 1009. */
const NORMAL = 1000;
const GOING_AWAY = 1001;
const NO_TEXT = 1003;
/** Reported, but never sent. */
const CONNECTION_LOST = 1006;

/** A reason must fit a control frame. */
const REASON_BYTES_MAX = 123;

/** Adapts a WebSocket to the socket port. The handler's `onClose` is called exactly once. */
export class WsSocket implements Socket {
  readonly remoteAddress: string;
  provenStoreId: StoreId | undefined;
  credential: Credential | undefined;
  dialProblem: string | undefined;
  wasAccepted = false;
  readonly #ws: WebSocket;
  readonly #bufferedBytesMax: number;
  /** The end that dialled must mask its frames. */
  readonly #isDialled: boolean;
  #handler: SocketHandler | undefined;
  /** Known once connected; used to write a whole turn with one system call. */
  #stream: NetSocket | undefined;
  #corked = false;
  /** Set only for accepted sockets. */
  #throttle: ReadThrottle | undefined;
  /** Enforces the size limit until the first message is complete. */
  #firstMessageGuard: (() => void) | undefined;
  #opened = false;
  /** The local close reason. Once it is set, the handler receives only `onClose`. */
  #closing: string | undefined;
  #failure: string | undefined;
  #refusal: string | undefined;

  constructor(ws: WebSocket, remoteAddress: string, bufferedBytesMax: number, isDialled = false) {
    this.#isDialled = isDialled;
    this.#ws = ws;
    this.remoteAddress = remoteAddress;
    this.#bufferedBytesMax = bufferedBytesMax;
    ws.on('error', (error) => {
      this.#failure ??= failureText(error);
    });
    ws.on('message', (data, isBinary) => this.#received(data as Buffer, isBinary));
    ws.on('close', (code, text) => this.#closed(code, text.toString()));
  }

  /** Sets the handler. Must be called before the open event is delivered. */
  attach(handler: SocketHandler): void {
    this.#handler = handler;
  }

  opened(stream: NetSocket | undefined): void {
    this.#stream = stream;
    this.#opened = true;
    this.dialProblem = undefined;
    const name = provenName(stream);
    if (name?.role === 'store') this.provenStoreId = name.id;
  }

  /**
   * Terminates the connection as soon as its first message exceeds `bytesMax`, without buffering the
   * remainder.
   */
  limitFirstMessage(bytesMax: number): void {
    const stream = this.#stream;
    if (stream === undefined) return;
    const before = stream.bytesRead;
    this.#firstMessageGuard = () => {
      if (stream.bytesRead - before <= bytesMax) return;
      this.#removeFirstMessageGuard();
      this.#failure = `its first message has more than ${bytesMax} bytes`;
      this.terminate();
    };
    stream.on('data', this.#firstMessageGuard);
  }

  #removeFirstMessageGuard(): void {
    if (this.#firstMessageGuard !== undefined) this.#stream?.off('data', this.#firstMessageGuard);
    this.#firstMessageGuard = undefined;
  }

  throttleReads(options: ReadThrottleOptions): void {
    if (this.#stream === undefined) return;
    this.#throttle = new ReadThrottle(this.#ws, this.#stream, options, (why) => this.fail(why));
  }

  vouch(standing: TrustLevel): void {
    this.#throttle?.vouch(standing);
  }

  fail(reason: string): void {
    this.#failure ??= reason;
    this.terminate();
  }

  /** Handles a rejected upgrade. */
  refused(refusal: string | undefined, reason: string): void {
    this.#refusal = refusal;
    this.fail(reason);
    // The close event of ws needs `process.nextTick`, which the application's tests may have replaced.
    realTimers.nextTick(() => this.#closed(CONNECTION_LOST, ''));
  }

  notifyOpen(): void {
    if (this.#closing === undefined) this.#handler?.onOpen();
  }

  get isClosing(): boolean {
    return this.#closing !== undefined;
  }

  get bufferedBytes(): number {
    return this.#ws.bufferedAmount;
  }

  get receivedBytes(): number {
    return this.#stream?.bytesRead ?? 0;
  }

  get awaitsTurn(): boolean {
    return this.#throttle?.awaitsTurn === true;
  }

  send(bytes: Uint8Array): void {
    if (this.#closing !== undefined || this.#ws.readyState > this.#ws.OPEN) return;
    assert(this.#opened, 'a socket may send only after onOpen');
    this.#cork();
    // Without compression, ws writes each frame to the stream at once, so the order is kept.
    if (this.#stream === undefined || bytes.length > SMALL_MESSAGE_BYTES_MAX) this.#ws.send(bytes);
    else this.#stream.write(smallFrame(bytes, this.#isDialled));
    if (this.#ws.bufferedAmount > this.#bufferedBytesMax) {
      this.#failure = `the other end reads too slowly: more than ${this.#bufferedBytesMax} bytes are buffered`;
      this.terminate();
    }
  }

  trySendNow(bytes: Uint8Array): boolean {
    if (this.#closing !== undefined || this.#ws.readyState > this.#ws.OPEN) return false;
    if (this.#stream?.writableLength !== 0 || bytes.length > IMMEDIATE_MESSAGE_BYTES_MAX) return false;
    writeFrameNow(this.#stream, bytes, this.#isDialled);
    return true;
  }

  flush(): void {
    if (!this.#corked) return;
    this.#stream?.uncork();
    this.#stream?.cork();
  }

  close(reason: string): void {
    this.#close(NORMAL, reason);
  }

  closeGoingAway(reason: string): void {
    this.#close(GOING_AWAY, reason);
  }

  terminate(): void {
    this.#closing ??= this.#failure ?? 'terminated';
    this.#ws.terminate();
  }

  #close(code: number, reason: string): void {
    if (this.#closing !== undefined) return;
    this.#closing = reason;
    this.#ws.close(code, truncateReason(reason));
  }

  /** Batches everything sent during one callback into one system call, instead of two per frame. */
  #cork(): void {
    const stream = this.#stream;
    if (this.#corked || stream === undefined) return;
    this.#corked = true;
    stream.cork();
    realTimers.nextTick(() => {
      this.#corked = false;
      stream.uncork();
    });
  }

  #received(data: Buffer, isBinary: boolean): void {
    this.#removeFirstMessageGuard();
    this.#throttle?.received(data.length);
    if (this.#closing !== undefined) return;
    if (!isBinary) {
      this.#close(NO_TEXT, 'only binary messages are supported');
      return;
    }
    this.#handler?.onMessage(plainBytes(data));
  }

  #closed(code: number, text: string): void {
    const reason = this.#failure ?? this.#closing ?? (text !== '' ? text : closeText(code));
    this.#closing ??= reason;
    const handler = this.#handler;
    this.#handler = undefined;
    handler?.onClose(reason, this.#refusal);
  }
}

function failureText(error: NodeJS.ErrnoException): string {
  // Raised for a host with several addresses; it has no message of its own.
  if (error instanceof AggregateError) return error.errors.map(failureText).join('; ');
  if (error.syscall === 'getaddrinfo') return `the DNS lookup failed (${error.message})`;
  // Node's errors do not mention a TLS mismatch between the two ends.
  if (lacksTls(error)) return 'there is no TLS at the other end';
  if (error.message.includes('alert handshake failure'))
    return 'the two ends have no TLS algorithm in common; one may require post-quantum TLS, which needs OpenSSL 3.5';
  if (isUntrusted(error))
    return `its certificate was not issued by a trusted CA, or its chain lacks an intermediate certificate (${error.message})`;
  if (error.message !== 'socket hang up') return error.message;
  return 'the other end closed the connection without a response; it may require TLS, or lack file descriptors';
}

function closeText(code: number): string {
  if (code === 1005) return 'closed without a reason';
  return code === CONNECTION_LOST ? 'the connection was lost' : `closed with code ${code}`;
}

function truncateReason(reason: string): Buffer {
  const bytes = Buffer.from(reason);
  if (bytes.length <= REASON_BYTES_MAX) return bytes;
  // Truncate at a character boundary, because the peer rejects a reason that is not valid UTF-8.
  let end = REASON_BYTES_MAX;
  while (((bytes[end] as number) & 0xc0) === 0x80) end--;
  return bytes.subarray(0, end);
}
