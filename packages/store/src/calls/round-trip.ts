import type { PeerLinks } from '@flotilla/ports';

/** A longer round trip comes from a stalled store, not from distance. */
const ROUND_TRIP_MS_MAX = 500;

/** The round trip to the most distant connected store, for timeouts that must allow for other regions. */
export function longestRoundTripMs(links: PeerLinks): number {
  const roundTripsMs = links.peers().map(({ consensusUp, rttMs = 0 }) => (consensusUp ? rttMs : 0));
  return Math.min(ROUND_TRIP_MS_MAX, Math.max(0, ...roundTripsMs));
}
