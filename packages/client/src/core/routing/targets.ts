import type { Link } from '../connection/link.ts';
import type { Links } from '../connection/links.ts';
import { tuning } from '../options.ts';
import type { Group, Lane } from './group.ts';
import { nearestLink } from './nearest.ts';

/**
 * The store for a lane's next batch: the known leader, or else the replicas in round-robin order. Stores that
 * are down or slow to connect are skipped. Other reads go to the nearest replica if the client has a region, the
 * group spans several sites, or a replica has just failed to serve them.
 */

export type Choice =
  | { readonly link: Link }
  /** No store is available. Retry after `waitMs`, or when a link changes. */
  | { readonly waitMs: number; readonly allDead: boolean };

export function chooseTarget(lane: Lane, links: Links, region: string | undefined, nowMs: number): Choice {
  const group = lane.group;
  if (!lane.needsLeader) {
    const isRanked = region !== undefined || nowMs < lane.avoidsAnyUntilMs || spansSites(group, links);
    const link = isRanked ? nearestLink(lane, links, region, nowMs) : undefined;
    if (link !== undefined) return link.isOpen ? { link } : { waitMs: tuning.slowDial, allDead: false };
    return roundRobin(group, links, nowMs, lane.replicaCursor, lane.misses === 0, (cursor) => {
      lane.replicaCursor = cursor;
    });
  }
  if (group.leader !== undefined) {
    const link = links.of(group.leader);
    const readiness = link === undefined ? 'dead' : link.readiness(nowMs);
    if (readiness === 'open') return { link: link as Link };
    if (readiness === 'soon') return { waitMs: tuning.slowDial, allDead: false };
    group.forgetLeader();
  }
  return roundRobin(group, links, nowMs, group.replicaCursor, group.misses === 0, (cursor) => {
    group.replicaCursor = cursor;
  });
}

function spansSites({ readers, replicas }: Group, links: Links): boolean {
  if (readers.length > replicas.length) return true;
  const region = links.regionOf(replicas[0] as string);
  return replicas.some((storeId) => links.regionOf(storeId) !== region);
}

function roundRobin(
  group: Group,
  links: Links,
  nowMs: number,
  from: number,
  preferOpen: boolean,
  setCursor: (cursor: number) => void,
): Choice {
  const replicas = group.replicas;
  if (preferOpen) {
    // Any replica can name the leader, so start with one that is already connected.
    for (let step = 0; step < replicas.length; step++) {
      const link = links.of(replicas[(from + step) % replicas.length] as string);
      if (link?.isOpen !== true) continue;
      setCursor(from + step);
      return { link };
    }
  }
  let earliestMs = nowMs + tuning.backoffMax;
  for (let step = 0; step < replicas.length; step++) {
    const link = links.of(replicas[(from + step) % replicas.length] as string);
    if (link === undefined) continue;
    const readiness = link.readiness(nowMs);
    if (readiness === 'dead') {
      const retryAtMs = link.isDialling ? nowMs + tuning.slowDial : link.retryAtMs;
      if (retryAtMs < earliestMs) earliestMs = retryAtMs;
      continue;
    }
    setCursor(from + step);
    return readiness === 'open' ? { link } : { waitMs: tuning.slowDial, allDead: false };
  }
  return { waitMs: Math.max(1, earliestMs - nowMs), allDead: true };
}

/** Whether the store may be reachable, so that a leader hint is worth following. */
export function isReachable(links: Links, storeId: string, nowMs: number): boolean {
  const link = links.of(storeId);
  return link !== undefined && link.readiness(nowMs) !== 'dead';
}
