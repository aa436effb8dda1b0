import { KEEP_PROCESSES_ADVICE } from '@flotilla/base';
import { list, optional, struct, text32, u53, type ValueOf } from '../layout.ts';
import { limits } from '../limits.ts';

export const lineageLimits: { readonly recentStarts: number; readonly peers: number } = {
  /** Retained in addition to the `announcedStart` of every peer. */
  recentStarts: 32,
  /** Leaves space for former incarnations in the largest cluster. */
  peers: limits.storesMax + 64,
};
const TEXT_BYTES_MAX = 1024;

/** A point in the history of a data directory. */
const position = struct({
  /** Counts the starts on this directory, from 1. */
  start: u53,
  /** Random for each start: two copies of a directory reach the same start with different nonces. */
  nonce: u53,
  /** Durable log commits since the directory was created. */
  sequence: u53,
});
export type LineagePosition = ValueOf<typeof position>;
export const writeLineagePosition = position.write;
export const readLineagePosition = position.read;

/** What a store remembers about one incarnation of a peer. */
const peer = struct({
  storeId: text32(TEXT_BYTES_MAX),
  incarnation: text32(TEXT_BYTES_MAX),
  /** The latest of this store's own starts that it may have announced to the peer. */
  announcedStart: u53,
  /** The latest position that the peer announced. */
  recorded: optional(position),
});
export type LineagePeer = ValueOf<typeof peer>;

/** The history of a data directory and its records of peers, as stored on disk and sent in the handshake. */
export const lineage = struct({
  /** The last position of each retained start, oldest first. */
  starts: list(position, lineageLimits.recentStarts + lineageLimits.peers),
  /** Least recently updated first. */
  peers: list(peer, lineageLimits.peers),
  /** The highest `announcedStart` of any peer that was evicted from `peers`; 0 if none was. */
  evictedStart: u53,
});
export type Lineage = ValueOf<typeof lineage>;
export const writeLineage = lineage.write;
export const readLineage = lineage.read;

/** The refusal code, and the last error that a link report shows. */
export const LINEAGE_CONFLICT = 'lineage-conflict';

/** The advice that logs, readiness and status give about a store that is refused for its lineage. */
export const lineageRemedy: string =
  'if it is a clone, stop it; if its current data directory exists, start it on that one. Otherwise confirm with ' +
  'flotilla status that every group has a quorum on the other stores, and only then restart it with an empty data ' +
  `directory. ${KEEP_PROCESSES_ADVICE}. Without such a quorum, keep all directories and follow docs/operations/failures.md#disk-copies`;
