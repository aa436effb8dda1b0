import { absenceMarks } from './absence-marks.ts';
import { admission } from './admission.ts';
import { callArguments } from './arguments.ts';
import { atomicReads } from './atomic-reads.ts';
import { backups } from './backups.ts';
import { budgets } from './budgets.ts';
import { collections } from './collections.ts';
import { configs } from './configs.ts';
import { contention } from './contention.ts';
import { doublings } from './doublings.ts';
import { durability } from './durability.ts';
import { expiry } from './expiry.ts';
import { jumps } from './jumps.ts';
import { keyRanges } from './key-ranges.ts';
import { leases } from './leases.ts';
import { lineage } from './lineage.ts';
import { loads } from './loads.ts';
import { locks } from './locks.ts';
import { mappedScans } from './mapped-scans.ts';
import { members } from './members.ts';
import { moves } from './moves.ts';
import { operatedCollections } from './operated-collections.ts';
import { placements } from './placement.ts';
import { progress } from './progress.ts';
import { queue } from './queue.ts';
import { rangeCache } from './range-cache.ts';
import { recoveries } from './recoveries.ts';
import { repairs } from './repair.ts';
import { rounds } from './rounds.ts';
import type { Sabotage } from './sabotage.ts';
import { scaling } from './scaling.ts';
import { sessions } from './sessions.ts';
import { shardCounts } from './shard-counts.ts';
import { snapshots } from './snapshots.ts';
import { standby } from './standby.ts';
import { stateEngine } from './state-engine.ts';
import { tiering } from './tiering.ts';
import { transactions } from './transactions.ts';
import { upgrades } from './upgrades.ts';
import { usage } from './usage.ts';
import { values } from './values.ts';
import { watches } from './watches.ts';

export type { Sabotage } from './sabotage.ts';

/** All sabotages of the system. */
export const sabotages: readonly Sabotage[] = [
  ...durability,
  ...stateEngine,
  ...leases,
  ...sessions,
  ...moves,
  ...doublings,
  ...shardCounts,
  ...keyRanges,
  ...configs,
  ...members,
  ...recoveries,
  ...repairs,
  ...rounds,
  ...placements,
  ...scaling,
  ...lineage,
  ...budgets,
  ...admission,
  ...transactions,
  ...callArguments,
  ...jumps,
  ...absenceMarks,
  ...contention,
  ...atomicReads,
  ...mappedScans,
  ...expiry,
  ...rangeCache,
  ...watches,
  ...backups,
  ...loads,
  ...operatedCollections,
  ...snapshots,
  ...standby,
  ...tiering,
  ...locks,
  ...queue,
  ...collections,
  ...usage,
  ...values,
  ...upgrades,
  ...progress,
];
