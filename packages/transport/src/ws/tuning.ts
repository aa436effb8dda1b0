import { assert } from '@flotilla/base';
import type { SocketPath } from '@flotilla/ports';
import { FRAME_HEADER_BYTES, limits } from '@flotilla/wire';

/** Required of both ends, so that unrelated WebSocket clients fail at the upgrade. */
export const SUBPROTOCOL = 'flotilla.v1';

/** Largest message by path: a frame of that kind with its header. */
export const payloadBytesMax: Readonly<Record<SocketPath, number>> = {
  '/peer': limits.peerFrameBytes + FRAME_HEADER_BYTES,
  '/client': limits.clientFrameBytes + FRAME_HEADER_BYTES,
  // The console is not expected to send messages.
  '/console/live': 1024,
};

export interface WsTuning {
  /** From dialling to an open socket, name resolution included. */
  readonly handshakeTimeoutMs: number;
  /** How long a close may wait for the other end before the socket is destroyed. */
  readonly closeTimeoutMs: number;
  /** A socket is terminated when its send buffer exceeds this size. */
  readonly bufferedBytesMax: number;
  readonly connectionsMax: number;
  readonly connectionsPerAddressMax: number;
  /** Maximum connections that have not upgraded to a WebSocket: scrapers, browsers and idle connections. */
  readonly strangersMax: number;
  readonly headersTimeoutMs: number;
  readonly requestTimeoutMs: number;
  /** Idle time before the first TCP keepalive probe. */
  readonly keepAliveMs: number;
  /** How often the header and request timeouts are checked. */
  readonly checkIntervalMs: number;
  readonly headerBytesMax: number;
  /** Maximum size of the first message, which holds only an identity and at most an address book. */
  readonly greetingBytesMax: number;
  /** Limit on the requests of all clients that have partly arrived. */
  readonly arrivingBytesMax: number;
  /** Maximum bytes read from one client per turn. */
  readonly turnBytesMax: number;
  /** The read rate shared by all unauthenticated connections. */
  readonly strangersBytesPerSecond: number;
  /** The read rate shared by connections with the right cluster ID but no recent valid request. */
  readonly guestsBytesPerSecond: number;
  /** The unthrottled initial burst of each such connection: one full client batch. */
  readonly guestBytes: number;
  /** Bytes that a client may send unthrottled after each valid request. */
  readonly customerBytes: number;
  /** A connection throttled for this long in total is terminated. A client would have timed out by then. */
  readonly waitMsMax: number;
  /** Maximum WebSocket fragments, and maximum buffered network chunks, per message. */
  readonly fragmentsMax: number;
  readonly bufferedChunksMax: number;
}

const PENDING_CONNECTIONS_MAX = 256;

export const defaultWsTuning: WsTuning = {
  handshakeTimeoutMs: 5000,
  closeTimeoutMs: 5000,
  bufferedBytesMax: 16 * 1024 * 1024,
  // Clients hit their own limit first, which reserves capacity for peers and health probes. Otherwise a full
  // store would fail its probes and be killed, and its clients would overload the next one.
  connectionsMax: limits.connections + 2 * limits.storesMax + 2 * PENDING_CONNECTIONS_MAX,
  connectionsPerAddressMax: limits.connections,
  strangersMax: PENDING_CONNECTIONS_MAX,
  headersTimeoutMs: 5000,
  requestTimeoutMs: 10_000,
  keepAliveMs: 30_000,
  checkIntervalMs: 1000,
  headerBytesMax: 8 * 1024,
  greetingBytesMax: 512 * 1024,
  arrivingBytesMax: 512 * 1024 * 1024,
  turnBytesMax: 128 * 1024,
  strangersBytesPerSecond: 1024 * 1024,
  guestsBytesPerSecond: 2 * 1024 * 1024,
  guestBytes: 1.25 * 1024 * 1024,
  customerBytes: 16 * 1024 * 1024,
  waitMsMax: 3000,
  fragmentsMax: 32,
  bufferedChunksMax: 8192,
};

export function wsTuning(changes: Partial<WsTuning> = {}): WsTuning {
  const tuning = { ...defaultWsTuning, ...changes };
  assert(
    tuning.bufferedBytesMax > payloadBytesMax['/peer'],
    'bufferedBytesMax must exceed the maximum frame size',
  );
  // Catches a timeout given in seconds.
  assert(
    tuning.headersTimeoutMs <= tuning.requestTimeoutMs,
    'headersTimeoutMs must not exceed requestTimeoutMs',
  );
  return tuning;
}
