import type { StoreId } from '@flotilla/base';
import type { Link } from '../connection/link.ts';
import type { Links } from '../connection/links.ts';
import { tuning } from '../options.ts';
import type { Lane } from './group.ts';

/**
 * Returns the link for a lane's follower or stale reads: in the client's region if possible, and otherwise the one
 * with the shortest round trip. Replicas that have just failed come last. The link is open or about to open.
 */
export function nearestLink(
  lane: Lane,
  links: Links,
  region: string | undefined,
  nowMs: number,
): Link | undefined {
  const { readers } = lane.group;
  const first = lane.replicaCursor % readers.length;
  const candidates = [...readers.slice(first), ...readers.slice(0, first)].flatMap((storeId) => {
    const link = links.of(storeId);
    if (link === undefined) return [];
    const isLocal = region !== undefined && links.regionOf(storeId) === region;
    const distance = isLocal ? -1 : Math.floor(link.roundTripMs / tuning.distanceStep);
    return [{ link, isLocal, distance, penaltyMs: penaltyMs(lane, storeId, nowMs) }];
  });
  candidates.sort((left, right) => left.penaltyMs - right.penaltyMs || left.distance - right.distance);
  const hasOpen = candidates.some(({ link }) => link.isOpen);
  const chosen = candidates.find(({ link }) => {
    const readiness = link.readiness(nowMs);
    // A store that has failed is dialled again, but reads do not wait for it.
    return readiness === 'open' || (readiness === 'soon' && (link.lastEnd === undefined || !hasOpen));
  });
  // Only a handshake measures the distance to a store.
  if (chosen?.isLocal === false) for (const { link } of candidates) link.readiness(nowMs);
  return chosen?.link;
}

function penaltyMs({ avoidedUntilMs }: Lane, storeId: StoreId, nowMs: number): number {
  return Math.max(0, (avoidedUntilMs.get(storeId) ?? nowMs) - nowMs);
}
