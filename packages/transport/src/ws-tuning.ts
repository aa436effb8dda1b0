import { assert } from '@flotilla/base';
import type { SocketPath } from '@flotilla/ports';
import { FRAME_HEADER_BYTES, limits } from '@flotilla/wire';

/** Both ends must name it, so that nothing else that speaks WebSocket gets past the upgrade. */
export const SUBPROTOCOL = 'flotilla.v1';

/** Largest message by path: a frame of that kind with its header. */
export const payloadBytesMax: Readonly<Record<SocketPath, number>> = {
  '/peer': limits.peerFrameBytes + FRAME_HEADER_BYTES,
  '/client': limits.clientFrameBytes + FRAME_HEADER_BYTES,
  // Nothing is expected from there.
  '/console/live': 1024,
};

export interface WsTuning {
  /** From dialling to an open socket, name resolution included. */
  readonly handshakeTimeoutMs: number;
  /** How long a close may wait for the other end before the socket is destroyed. */
  readonly closeTimeoutMs: number;
  /** A reader so slow that this much waits for it is cut off (O3). */
  readonly bufferedBytesMax: number;
  readonly connectionsMax: number;
  readonly connectionsPerAddressMax: number;
  /** Connections that have not become a socket: scrapers and browsers, and whoever opens and says nothing. */
  readonly strangersMax: number;
  readonly headersTimeoutMs: number;
  readonly requestTimeoutMs: number;
  /** Silence before the system asks whether the other machine is there at all. */
  readonly keepAliveMs: number;
  /** How often the two limits above are looked at. */
  readonly checkIntervalMs: number;
  readonly headerBytesMax: number;
  /** The first message of whoever comes says who that is, with an address book at most: nobody gets more room for it. */
  readonly greetingBytesMax: number;
  /** Taken from one client in a turn of the event loop, before the others have theirs. */
  readonly turnBytesMax: number;
  /** Read from all sockets together that have not made sense yet. */
  readonly strangersBytesPerSecond: number;
  /** Read from all together that know the cluster, and do not ask for what can be answered. */
  readonly guestsBytesPerSecond: number;
  /** Of these, read from each without waiting: a full batch of a client. */
  readonly guestBytes: number;
  /** Read from one without waiting after each of its requests that can be answered. */
  readonly customerBytes: number;
  /** Who has waited for those shared rates for so long is cut off. A client would have given up by then. */
  readonly waitMsMax: number;
  /** Pieces that one message may come in, and chunks of the network that may wait for the rest of it. */
  readonly fragmentsMax: number;
  readonly bufferedChunksMax: number;
}

/** Connections that have not become a socket. */
const STRANGERS_MAX = 256;

export const defaultWsTuning: WsTuning = {
  handshakeTimeoutMs: 5000,
  closeTimeoutMs: 5000,
  bufferedBytesMax: 16 * 1024 * 1024,
  // Clients are refused one by one before this is reached. If they could fill the port, stores and probes would be
  // locked out; a store that fails its probes is killed, and its clients go on to fill the next one.
  connectionsMax: limits.connections + 2 * limits.storesMax + 2 * STRANGERS_MAX,
  connectionsPerAddressMax: limits.connections,
  strangersMax: STRANGERS_MAX,
  headersTimeoutMs: 5000,
  requestTimeoutMs: 10_000,
  keepAliveMs: 30_000,
  checkIntervalMs: 1000,
  headerBytesMax: 8 * 1024,
  greetingBytesMax: 512 * 1024,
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
    'one frame must fit what a socket may hold back',
  );
  // The clearest sign that a limit was set in seconds.
  assert(
    tuning.headersTimeoutMs <= tuning.requestTimeoutMs,
    'headers cannot have more time than the request',
  );
  return tuning;
}
