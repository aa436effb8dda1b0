import type { ClusterConfig } from '../config/config.ts';
import { type Layout, struct, u53 } from '../layout.ts';

/**
 * The limits that a group applies to watches, since format 3. Its leader derives them from the config and from its disk, and
 * replicates them as an entry, so that apply reads neither.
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

/** A prefix has a feed in every hashed shard, and each takes memory. The default limit keeps those of one user to this number. */
const CLUSTER_PREFIX_FEEDS = 3 * 2 ** 20;

/** Returns the limits on watches that a config of format 3 or later asks for, including the defaults. */
export function watchPolicyOf({
  policy,
  shards,
  origins = [],
}: Pick<ClusterConfig, 'policy' | 'shards' | 'origins'>): WatchPolicy {
  // A split at a key copies only the few prefixes of that key.
  const hashed = shards.length - origins.filter(({ rule }) => rule.kind === 'key').length;
  const affordable = Math.floor(CLUSTER_PREFIX_FEEDS / hashed);
  return {
    retentionMs: policy.watchRetentionMs ?? defaultWatchPolicy.retentionMs,
    retentionBytes: policy.watchRetentionBytes ?? defaultWatchPolicy.retentionBytes,
    keyFeeds: policy.watchFeeds ?? defaultWatchPolicy.keyFeeds,
    prefixFeeds: policy.watchFeeds ?? Math.min(defaultWatchPolicy.prefixFeeds, affordable),
  };
}

const watchPolicy: Layout<WatchPolicy> = struct({
  retentionMs: u53,
  retentionBytes: u53,
  keyFeeds: u53,
  prefixFeeds: u53,
});
export const writeWatchPolicy = watchPolicy.write;
export const readWatchPolicy = watchPolicy.read;
