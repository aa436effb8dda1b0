import { UsageError } from '@flotilla/base';
import type { ClusterConfig } from '@flotilla/wire';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import type { StoreConfig } from '../config/settings.ts';

/** Refuses a setting that names the other layout, so that nobody takes an existing cluster for a converted one. */
export function checkLayout({ layout, data }: StoreConfig, readConfig: () => ClusterConfig): void {
  if (layout === undefined) return;
  const cluster = readConfig();
  const actual = cluster.number === 0 ? layout : shardMapOf(cluster).layout;
  if (actual === layout) return;
  throw new UsageError(
    `${data} belongs to a cluster with the ${actual} layout, which cannot change: ` +
      `remove --layout ${layout}, or create a new cluster in empty directories`,
  );
}
