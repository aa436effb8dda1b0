import { formatCount, plural } from '@flotilla/base';
import type { ClusterStatus, Db, LoadHistory } from '@flotilla/client';
import { withoutAdvice } from '../../cluster/scale/advice.ts';
import { percentText, totalOperations } from '../../cluster/scale/operations.ts';
import { UTILIZATION_LIMIT } from './outlook.ts';

/** Says whether the workload of the last day suits more groups or fewer (docs/internals/placement.md). */

/**
 * Spreading the leaders saves about as much for 100 reads as one commit loses by crossing groups. These limits lie on both
 * sides of that. A change of groups does not carry a workload from one to the other, so the advice does not alternate.
 */
const READS_PER_COMMIT = { forMore: 200, forFewer: 50 } as const;
/** Every replica applies a write, so more leaders help only if reads take most of the time. */
const READS_PER_WRITE_MIN = 10;
/** Fewer cannot be the reason for a busy event loop. */
const READS_MIN = 100_000;
const CROSSING_COMMITS_MIN = 1_000;
const CROSSING_SHARE_MIN = 0.25;

/** The field names are a public interface. */
export interface GroupAdvice {
  readonly change: 'more' | 'fewer';
  /** The number of data groups after the command. */
  readonly groups: number;
  readonly reason: string;
  readonly command: string;
}

type Histories = ReadonlyMap<string, LoadHistory>;
type Need = Pick<GroupAdvice, 'change' | 'reason'>;

export async function groupAdvice(
  { admin }: Db,
  status: ClusterStatus,
  histories: Histories,
): Promise<GroupAdvice | null> {
  const leaders = status.groups.flatMap(({ gid, leader }) => (gid === 0 ? [] : leader));
  const need = needOf(histories, leaders);
  if (need === undefined) return null;
  const fewestGroups = need.change === 'fewer';
  const plan = await admin.scale({ fewestGroups, plan: true, estimate: true }).catch(withoutAdvice);
  if (plan === undefined) return null;
  const helps = fewestGroups ? plan.groups < leaders.length : plan.groups > leaders.length;
  const command = `flotilla scale --groups ${fewestGroups ? 'fewest' : 'per-store'}`;
  return helps ? { ...need, groups: plan.groups, command } : null;
}

export function needOf(histories: Histories, leaders: readonly string[]): Need | undefined {
  const { reads, commits, multiShardCommits, crossGroupCommits } = totalOperations(histories.values());
  if (reads >= READS_PER_COMMIT.forMore * multiShardCommits) return saturationByReads(histories, leaders);
  const share = crossGroupCommits / commits;
  if (crossGroupCommits < CROSSING_COMMITS_MIN || share < CROSSING_SHARE_MIN) return undefined;
  if (reads > READS_PER_COMMIT.forFewer * crossGroupCommits) return undefined;
  const reason = `${percentText(share)} of the ${formatCount(commits)} commits of the last day crossed groups, which costs several times as much`;
  return { change: 'fewer', reason };
}

function saturationByReads(histories: Histories, leaders: readonly string[]): Need | undefined {
  for (const [storeId, { current, samples, lastDay }] of histories) {
    if (!leaders.includes(storeId)) continue;
    if (lastDay.reads < Math.max(READS_MIN, READS_PER_WRITE_MIN * lastDay.writes)) continue;
    const day = [current, ...samples.filter(({ hour }) => hour >= current.hour - 24)];
    const peak = Math.max(...day.map(({ utilization }) => utilization));
    if (peak <= UTILIZATION_LIMIT) continue;
    const reason = `reads kept the leader ${storeId} busy for ${percentText(peak)} of an hour in the last day`;
    return { change: 'more', reason };
  }
  return undefined;
}

export function groupAdviceLines({ change, groups, reason, command }: GroupAdvice): string[] {
  return [`Use ${change} groups: ${reason}. For ${plural(groups, 'group')}, run:`, `  ${command}`];
}
