import type { StoreId } from '@flotilla/base';
import { allowsAutoCompaction } from '@flotilla/controller';
import type { ClusterConfig } from '@flotilla/wire';
import { holdsReplicas } from '../repair/repair-plan.ts';
import type { CompactionReport } from './compaction-report.ts';

const MIB = 2 ** 20;

/**
 * A file is compacted if it meets one of these. Copy-on-write alone keeps up to two checkpoints' worth of pages free:
 * at most two thirds of a file, and less than 1 GiB. Compaction would return those only for a moment.
 */
const thresholds = [
  { freeBytesMin: 64 * MIB, freeShareMin: 3 / 4 },
  { freeBytesMin: 1_024 * MIB, freeShareMin: 1 / 2 },
] as const;

/** The reports of the stores that answered a survey. */
export type CompactionReports = ReadonlyMap<StoreId, CompactionReport>;

/** Returns the store that is compacting or has yet to learn that it should. */
export function compactingStore(config: ClusterConfig, reports: CompactionReports): StoreId | undefined {
  const latest = config.extensions?.compaction;
  for (const [storeId, { isRunning, endedId }] of reports)
    if (isRunning || (storeId === latest?.storeId && endedId < latest.id)) return storeId;
  return undefined;
}

/** Moves and membership changes load the disks too, and free more pages when they end. */
export function mayCompactAutomatically({ policy, shards, controller, groups }: ClusterConfig): boolean {
  return (
    allowsAutoCompaction(policy) &&
    shards.every(({ intent }) => intent === undefined) &&
    [controller, ...groups].every(({ change }) => change === undefined)
  );
}

/** Returns the store to compact automatically: of those that qualify, the one that gains the most. */
export function chooseStore(config: ClusterConfig, reports: CompactionReports): StoreId | undefined {
  if (!mayCompactAutomatically(config) || compactingStore(config, reports) !== undefined) return undefined;
  // Without one replica, a quorum cannot leave out the store that compaction slows down.
  if (config.stores.some(({ storeId }) => !reports.has(storeId) && holdsReplicas(config, storeId)))
    return undefined;
  const candidates = [...reports].filter(([, report]) => qualifies(report));
  return candidates.sort(([, left], [, right]) => right.freeBytes - left.freeBytes)[0]?.[0];
}

function qualifies({ fileBytes, freeBytes, roomBytes, hasFailedRecently }: CompactionReport): boolean {
  if (hasFailedRecently || fileBytes - freeBytes > roomBytes) return false;
  return thresholds.some(
    ({ freeBytesMin, freeShareMin }) => freeBytes >= freeBytesMin && freeBytes >= freeShareMin * fileBytes,
  );
}
