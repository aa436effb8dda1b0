import { must } from '@flotilla/base';
import { type Lineage, type LineagePeer, type LineagePosition, lineageLimits } from '@flotilla/wire';

/** Pure operations on the lineage of a data directory. */

export type DirectoryId = Pick<LineagePeer, 'storeId' | 'incarnation'>;

export const EMPTY_LINEAGE: Lineage = { starts: [], peers: [], evictedStart: 0 };

export function currentPosition(lineage: Lineage): LineagePosition {
  return must(lineage.starts.at(-1), 'a running store has a start');
}

export function findPeer(
  lineage: Pick<Lineage, 'peers'>,
  { storeId, incarnation }: DirectoryId,
): LineagePeer | undefined {
  return lineage.peers.find((peer) => peer.storeId === storeId && peer.incarnation === incarnation);
}

/** Moves the latest start to `sequence`. Earlier starts are capped too, in case the log is older than the lineage. */
export function withSequence(lineage: Lineage, sequence: number): Lineage {
  const latest = lineage.starts.at(-1);
  const starts = lineage.starts.map((position) =>
    position === latest || position.sequence > sequence ? { ...position, sequence } : position,
  );
  return { ...lineage, starts };
}

/** Ends the latest start at `sequence`, so that later commits cannot make up for any that a copy lacks. */
export function withNewStart(lineage: Lineage, nonce: number, sequence: number): Lineage {
  const start = (lineage.starts.at(-1)?.start ?? 0) + 1;
  const announced = new Set(lineage.peers.map((peer) => peer.announcedStart));
  const retained = withSequence(lineage, sequence).starts.filter(
    (position) => position.start > start - lineageLimits.recentStarts || announced.has(position.start),
  );
  return { ...lineage, starts: [...retained, { start, nonce, sequence }] };
}

/** Notes that the current start may be announced to the peer, and what the peer last announced. */
export function withPeer(lineage: Lineage, id: DirectoryId, recorded: LineagePosition | undefined): Lineage {
  const previous = findPeer(lineage, id);
  const peers = lineage.peers.filter((peer) => peer !== previous);
  const announcedStart = currentPosition(lineage).start;
  peers.push({ storeId: id.storeId, incarnation: id.incarnation, announcedStart, recorded });
  const evicted = peers.length > lineageLimits.peers ? peers.shift() : undefined;
  return { ...lineage, peers, evictedStart: Math.max(lineage.evictedStart, evicted?.announcedStart ?? 0) };
}

/** Why a directory with this lineage cannot have passed the position that `recorder` holds; undefined if it can. */
export function findDivergence(
  lineage: Lineage,
  recorder: DirectoryId,
  recorded: LineagePosition,
): string | undefined {
  const seen = `store ${recorder.storeId} recorded start ${recorded.start} at log commit ${recorded.sequence}`;
  const own = lineage.starts.find(({ start }) => start === recorded.start);
  if (own === undefined) {
    // The latest announced start is always retained, so only an earlier one can be missing legitimately.
    const announcedStart = findPeer(lineage, recorder)?.announcedStart ?? lineage.evictedStart;
    if (recorded.start <= announcedStart) return undefined;
  }
  if (own?.nonce !== recorded.nonce) return `${seen}, but the directory does not contain that start`;
  if (own.sequence < recorded.sequence) {
    return `${seen}, but in the directory that start ends at commit ${own.sequence}`;
  }
  return undefined;
}
