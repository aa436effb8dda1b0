import { assert } from '@flotilla/base';
import { limits } from '@flotilla/wire';
import type { CompressionOptions } from './compression.ts';

const MIB = 1024 * 1024;

/** Safe to change on a running cluster, store by store. */
export interface PeerMeshTuning {
  /** Timeout from the opening of a socket to the peer's hello or welcome. */
  readonly handshakeMs: number;
  readonly pingMs: number;
  /** A link that receives nothing for this long is closed. */
  readonly silentMs: number;
  /** Timeout for probing a link when another connection claims the same store ID. */
  readonly probeMs: number;
  /**
   * How long after startup an uninitialized store waits for unresponsive seeds before it may bootstrap a
   * cluster.
   */
  readonly seedsWaitMs: number;
  /** The backoff between seed polls while only some peers are reachable, which can last for weeks. */
  readonly seedsRestMinMs: number;
  readonly seedsRestMaxMs: number;
  readonly backoffMinMs: number;
  readonly backoffMaxMs: number;
  /** A link that stayed up this long is redialled without backoff. */
  readonly stableMs: number;
  readonly consensusQueueBytes: number;
  readonly bulkQueueBytes: number;
  /** Queue capacity reserved for urgent frames, so that a full queue does not block votes. */
  readonly urgentReserveBytes: number;
  /** Maximum bytes buffered in the socket, where urgent frames no longer have priority. */
  readonly socketBytes: number;
  /**
   * Frames of at least this size are flushed before the turn ends, so that followers write while the leader
   * applies.
   */
  readonly promptBytes: number;
  /** How often a link with queued frames polls its socket for capacity. */
  readonly drainPollMs: number;
  /** Maximum number of accepted sockets that await a hello. */
  readonly strangersMax: number;
  readonly packing: CompressionOptions;
}

export const defaultPeerMeshTuning: PeerMeshTuning = {
  handshakeMs: 3000,
  pingMs: 1000,
  silentMs: 15_000,
  probeMs: 1000,
  seedsWaitMs: 3_000,
  seedsRestMinMs: 15_000,
  seedsRestMaxMs: 60_000,
  backoffMinMs: 50,
  backoffMaxMs: 2000,
  stableMs: 1000,
  consensusQueueBytes: 64 * MIB,
  bulkQueueBytes: 16 * MIB,
  urgentReserveBytes: 4 * MIB,
  socketBytes: MIB,
  promptBytes: 1024,
  drainPollMs: 2,
  strangersMax: 256,
  packing: { mode: 'auto', consensusBytesMin: 16_384, bulkBytesMin: 4096, bytesMax: MIB },
};

export function peerMeshTuning(changes: Partial<PeerMeshTuning> = {}): PeerMeshTuning {
  const tuning = { ...defaultPeerMeshTuning, ...changes };
  assert(tuning.silentMs >= 3 * tuning.pingMs, 'one late ping must not kill a link');
  assert(
    tuning.backoffMinMs > 0 && tuning.backoffMinMs <= tuning.backoffMaxMs,
    'backoffMinMs must be positive and at most backoffMaxMs',
  );
  assert(
    tuning.socketBytes + limits.peerFrameBytes < 16 * MIB,
    'socketBytes plus one frame must stay below the socket buffer limit',
  );
  return tuning;
}
