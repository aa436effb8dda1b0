import type { Reader, Writer } from '@flotilla/base';
import type { ClusterConfig } from '../config/config.ts';

/**
 * The limits that a group applies to watches, since format 3. Its leader derives them from the config and from its disk, and
 * replicates them as an entry, so that apply reads neither.
 *
 *   retention ms u53 · retention bytes u53 · key feeds u53 · prefix feeds u53
 */
export interface WatchPolicy {
  /** How long events are kept. */
  readonly retentionMs: number;
  /** The size of the events that a group keeps. */
  readonly retentionBytes: number;
  /** The keys that one user may watch in a shard. */
  readonly keyFeeds: number;
  /** The prefixes that one user may watch in a shard. */
  readonly prefixFeeds: number;
}

/** Applies until a group has a policy. Part of the entry format. */
export const defaultWatchPolicy: WatchPolicy = {
  retentionMs: 3_600_000,
  retentionBytes: 1_073_741_824,
  keyFeeds: 16_384,
  prefixFeeds: 16_384,
};

/** A prefix has a feed in every shard, and each takes memory. The default limit keeps those of one user to this number. */
const CLUSTER_PREFIX_FEEDS = 3 * 2 ** 20;

/** Returns the limits on watches that a config of format 3 or later asks for, including the defaults. */
export function watchPolicyOf({ policy, shards }: Pick<ClusterConfig, 'policy' | 'shards'>): WatchPolicy {
  const affordable = Math.floor(CLUSTER_PREFIX_FEEDS / shards.length);
  return {
    retentionMs: policy.watchRetentionMs ?? defaultWatchPolicy.retentionMs,
    retentionBytes: policy.watchRetentionBytes ?? defaultWatchPolicy.retentionBytes,
    keyFeeds: policy.watchFeeds ?? defaultWatchPolicy.keyFeeds,
    prefixFeeds: policy.watchFeeds ?? Math.min(defaultWatchPolicy.prefixFeeds, affordable),
  };
}

export function writeWatchPolicy(out: Writer, policy: WatchPolicy): void {
  out.u53(policy.retentionMs);
  out.u53(policy.retentionBytes);
  out.u53(policy.keyFeeds);
  out.u53(policy.prefixFeeds);
}

export function readWatchPolicy(from: Reader): WatchPolicy {
  return {
    retentionMs: from.u53(),
    retentionBytes: from.u53(),
    keyFeeds: from.u53(),
    prefixFeeds: from.u53(),
  };
}
