import { type HostTuning, hostTuning } from '@flotilla/host';
import { type StateSizes, stateSizesOf } from '@flotilla/storage';
import { type MemoryShares, type StoreOptions, type TierTuning, tierTuning } from '@flotilla/store';
import type { StoreConfig } from './config/settings.ts';

/** Identical on all stores, because a leader's lease relies on its followers' vote promises. */
const PROMISE_MS = 150;
const LEASE_MS = 135;
const STALL_MS = 100;

/**
 * Derives the host's timing from the user's settings. A vote promise may be longer than other stores assume,
 * but never shorter.
 */
export function hostTuningOf(
  config: Pick<StoreConfig, 'heartbeat' | 'electionTimeout' | 'lease'>,
): Partial<HostTuning> {
  const { heartbeat, electionTimeout, lease } = config;
  const promiseMs = Math.max(PROMISE_MS, 3 * heartbeat);
  return {
    heartbeatMs: heartbeat,
    // A whole number of ticks.
    electionMs: Math.ceil(electionTimeout / heartbeat) * heartbeat,
    promiseMs,
    leaseMs: lease ? LEASE_MS : Math.floor(promiseMs * (LEASE_MS / PROMISE_MS)),
    leaseEnabled: lease,
    stallMs: Math.max(STALL_MS, 2 * heartbeat),
  };
}

/** Lets apply continue while one full memtable is written and the next one fills. */
export function applyTuningOf({ memtableBytes }: StateSizes): Partial<HostTuning> {
  const { stateBytesPendingMax } = hostTuning;
  return {
    stateBytesPendingMax: Math.max(stateBytesPendingMax, 2 * memtableBytes),
  };
}

/** The limits of the host on what clients' writes make it hold. */
export function boundTuningOf({ uncommitted, inbox, logIndex }: MemoryShares): Partial<HostTuning> {
  return {
    groupUncommittedBytesMax: Math.min(hostTuning.groupUncommittedBytesMax, uncommitted),
    storeUncommittedBytesMax: uncommitted,
    inboxBytesMax: inbox,
    applyBacklogIndexBytesMax: logIndex,
  };
}

/** More would not make cold reads faster. */
const TIER_BYTES_MAX = 268_435_456;

/** The memory of tiered storage. The index cache gives it up when tiering is initialized, so other clusters lose nothing. */
export function tierBytesOf({ indexCacheBytes = 0 }: StateSizes): number {
  return Math.min(TIER_BYTES_MAX, Math.floor(indexCacheBytes / 2));
}

/** Keeps the list of a group's chunks short. */
const RANGE_CACHE_BYTES_MAX = 1_073_741_824;

/** The options of the features that take memory from the index cache. They take it only when they are used. */
export function borrowedMemoryOf(
  { memory, rangeCache }: Pick<StoreConfig, 'rangeCache'> & { readonly memory: number },
  limitIndexCache: (bytes: number) => void,
): Pick<StoreOptions, 'rangeCache' | 'onRangeCacheSize' | 'onTiering'> {
  const sizes = stateSizesOf(memory);
  const { indexCacheBytes = 0 } = sizes;
  const bytesMax = Math.min(RANGE_CACHE_BYTES_MAX, Math.floor(indexCacheBytes / 3));
  const borrowed = { tier: 0, ranges: 0 };
  const borrow = (feature: keyof typeof borrowed, bytes: number): void => {
    borrowed[feature] = bytes;
    limitIndexCache(indexCacheBytes - borrowed.tier - borrowed.ranges);
  };
  return {
    rangeCache: rangeCache === 'off' ? undefined : { bytesMax, verifies: rangeCache === 'verify' },
    onRangeCacheSize: (bytes) => borrow('ranges', bytes),
    onTiering: () => borrow('tier', tierBytesOf(sizes)),
  };
}

/** Samples and the grace period shrink with the setting that they would otherwise outlast. */
export function tierTuningOf({
  tierInterval: passIntervalMs = tierTuning.passIntervalMs,
  tierUploadTimeout: uploadLifeMs = tierTuning.uploadLifeMs,
  tierRetention: retentionMs = tierTuning.retentionMs,
  memory,
}: Pick<StoreConfig, 'tierInterval' | 'tierRetention' | 'tierUploadTimeout'> & {
  readonly memory: number;
}): Partial<TierTuning> {
  const quarter = Math.floor(tierBytesOf(stateSizesOf(memory)) / 4);
  return {
    passIntervalMs,
    sampleIntervalMs: Math.min(tierTuning.sampleIntervalMs, passIntervalMs),
    uploadLifeMs,
    retentionMs,
    graceMs: Math.min(tierTuning.graceMs, uploadLifeMs),
    cacheBytes: quarter,
    // Reads take twice this size in all.
    readBytes: quarter,
    // A pass holds its object, and up to two copies while it reads it back.
    objectBytes: Math.min(tierTuning.objectBytes, Math.floor(quarter / 3)),
  };
}
