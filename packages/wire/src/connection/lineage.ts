import type { Reader, StoreId, Writer } from '@flotilla/base';
import { limits } from '../limits.ts';

/** A point in the history of a data directory. */
export interface LineagePosition {
  /** Counts the starts on this directory, from 1. */
  readonly start: number;
  /** Random for each start: two copies of a directory reach the same start with different nonces. */
  readonly nonce: number;
  /** Durable log commits since the directory was created. */
  readonly sequence: number;
}

/** What a store remembers about one incarnation of a peer. */
export interface LineagePeer {
  readonly storeId: StoreId;
  readonly incarnation: string;
  /** The latest of this store's own starts that it may have announced to the peer. */
  readonly announcedStart: number;
  /** The latest position that the peer announced. */
  readonly recorded: LineagePosition | undefined;
}

/** The history of a data directory and its records of peers, as stored on disk and sent in the handshake. */
export interface Lineage {
  /** The last position of each retained start, oldest first. */
  readonly starts: readonly LineagePosition[];
  /** Least recently updated first. */
  readonly peers: readonly LineagePeer[];
  /** The highest `announcedStart` of any peer that was evicted from `peers`; 0 if none was. */
  readonly evictedStart: number;
}

export const lineageLimits: { readonly recentStarts: number; readonly peers: number } = {
  /** Retained in addition to the `announcedStart` of every peer. */
  recentStarts: 32,
  /** Leaves space for former incarnations in the largest cluster. */
  peers: limits.storesMax + 64,
};

const POSITION_BYTES = 24;
const PEER_BYTES_MIN = 13;
const TEXT_BYTES_MAX = 1024;

export function writeLineagePosition(out: Writer, position: LineagePosition): void {
  out.u53(position.start);
  out.u53(position.nonce);
  out.u53(position.sequence);
}

export function readLineagePosition(from: Reader): LineagePosition {
  return { start: from.u53(), nonce: from.u53(), sequence: from.u53() };
}

export function writeLineage(out: Writer, lineage: Lineage): void {
  out.u32(lineage.starts.length);
  for (const position of lineage.starts) writeLineagePosition(out, position);
  out.u32(lineage.peers.length);
  for (const peer of lineage.peers) {
    out.text(peer.storeId);
    out.text(peer.incarnation);
    out.u53(peer.announcedStart);
    out.bool(peer.recorded !== undefined);
    if (peer.recorded !== undefined) writeLineagePosition(out, peer.recorded);
  }
  out.u53(lineage.evictedStart);
}

export function readLineage(from: Reader): Lineage {
  const startCount = from.count(lineageLimits.recentStarts + lineageLimits.peers, POSITION_BYTES);
  const starts = Array.from({ length: startCount }, () => readLineagePosition(from));
  const peers = Array.from({ length: from.count(lineageLimits.peers, PEER_BYTES_MIN) }, () => ({
    storeId: from.text(TEXT_BYTES_MAX),
    incarnation: from.text(TEXT_BYTES_MAX),
    announcedStart: from.u53(),
    recorded: from.bool() ? readLineagePosition(from) : undefined,
  }));
  return { starts, peers, evictedStart: from.u53() };
}

/** The refusal code, and the `trouble` that a link report shows. */
export const LINEAGE_CONFLICT = 'lineage-conflict';

/** The advice that logs, readiness and status give about a store that is refused for its lineage. */
export const lineageRemedy: string =
  'if it is a clone, stop it; if its current data directory exists, start it on that one. Otherwise confirm with ' +
  'flotilla status that every group has a quorum on the other stores, and only then restart it with an empty data ' +
  'directory. Without such a quorum, keep all directories and follow docs/operations/disk-copies.md';
