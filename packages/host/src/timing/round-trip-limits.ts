import type { HostTuning } from '../tuning.ts';

const ELECTION_ROUND_TRIPS = 10;
const ELECTION_SCALE_MAX = 5;
/** The round trips up to which the configured windows apply. Beyond them, a window grows to allow the same rate. */
const MESSAGES_ROUND_TRIP_MS = 25;
const BYTES_ROUND_TRIP_MS = 100;
const MESSAGES_SCALE_MAX = 16;
/** Twice the store window fills the receiver's inbox. */
const BYTES_SCALE_MAX = 2;

/** Limits of unacknowledged appends. */
export interface ReplicationWindow {
  /** To one follower. */
  readonly messages: number;
  readonly bytes: number;
  /** To one store, across all groups. */
  readonly storeBytes: number;
}

/** Returns ten round trips in whole ticks, between the configured timeout and five times that. */
export function electionTimeoutMs(roundTripMs: number, { electionMs, heartbeatMs }: HostTuning): number {
  const ticks = Math.round((ELECTION_ROUND_TRIPS * roundTripMs) / heartbeatMs);
  return clamp(ticks * heartbeatMs, electionMs, ELECTION_SCALE_MAX * electionMs);
}

/** Returns between 1 and 16 times the configured messages, and between 1 and 2 times the configured bytes. */
export function replicationWindow(roundTripMs: number, tuning: HostTuning): ReplicationWindow {
  const messagesScale = clamp(roundTripMs / MESSAGES_ROUND_TRIP_MS, 1, MESSAGES_SCALE_MAX);
  const bytesScale = clamp(roundTripMs / BYTES_ROUND_TRIP_MS, 1, BYTES_SCALE_MAX);
  return {
    messages: Math.round(messagesScale * tuning.inflightMessagesMax),
    bytes: Math.round(bytesScale * tuning.inflightBytesMax),
    storeBytes: Math.round(bytesScale * tuning.storeInflightBytesMax),
  };
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(Math.max(value, min), max);
}
