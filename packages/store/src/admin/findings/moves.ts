import { formatList, formatRoundedDuration, shell } from '@flotilla/base';
import type { ClusterConfig, GroupStatus } from '@flotilla/wire';
import type { StuckMove } from '../moves/stall-detector.ts';
import type { FindingContext } from './context.ts';

/** Finds moves that leave shards unavailable, and stalled moves. */
export function findInMoves(context: FindingContext): void {
  for (const [source, target, shards] of stranded(context)) {
    const [noun, them] = shards.length === 1 ? ['shard', 'it'] : ['shards', 'them'];
    context.addProblem({
      severity: 'critical',
      what: `${noun} ${formatList(shards)} ${shards.length === 1 ? 'is' : 'are'} not served by any group`,
      evidence: `group ${source} has frozen ${them} for a move to group ${target.gid}, which has no leader`,
      next: `restore the quorum of group ${target.gid}: the move then completes automatically`,
      command: '',
    });
  }
  for (const { stuck } of context.reports.values()) {
    for (const move of stuck) {
      // Ignore a move that has ended since its driver reported it.
      if (context.config.shards[move.shard]?.intent?.moveId === move.moveId) reportStalled(move, context);
    }
  }
}

function reportStalled(move: StuckMove, { config, addProblem }: FindingContext): void {
  const { moveId, shard, source, target, stillMs, problem } = move;
  const from = source === 0 ? '' : ` from group ${source}`;
  addProblem({
    severity: 'warning',
    what: `move ${moveId} of shard ${shard}${from} to group ${target} has made no progress for ${formatRoundedDuration(stillMs)}`,
    evidence: problem,
    ...adviceFor(move, config),
  });
}

function adviceFor(
  { moveId, shard, source, target, isPastFreeze }: StuckMove,
  { groups }: ClusterConfig,
): { readonly next: string; readonly command: string } {
  if (isPastFreeze) {
    return {
      next: `it can no longer be cancelled: check the logs of the stores of group ${target}`,
      command: '',
    };
  }
  if (groups.some(({ gid, leaving }) => gid === source && leaving)) {
    return {
      next: `it resumes once the cause is fixed; group ${source} is leaving, so the shard cannot stay`,
      command: '',
    };
  }
  // The ID alone would select every move that the same config started.
  const command = shell`flotilla cancel ${moveId}/${shard}`;
  return { next: 'it resumes once the cause is fixed; or cancel it to leave the shard where it is', command };
}

/** Returns frozen shards whose target has no leader, grouped by source and target. */
function stranded({
  config,
  groups,
  reports,
}: FindingContext): readonly (readonly [number, GroupStatus, readonly number[]])[] {
  const found = new Map<string, readonly [number, GroupStatus, number[]]>();
  for (const { replicas } of reports.values()) {
    for (const { gid, frozen } of replicas) {
      for (const shard of frozen) {
        const { owner, intent } = config.shards[shard] ?? {};
        const target = groups.find((group) => group.gid === intent?.target);
        if (owner !== gid || target === undefined || target.leader !== '') continue;
        const name = `${gid} ${target.gid}`;
        const entry = found.get(name) ?? ([gid, target, []] as const);
        entry[2].push(shard);
        found.set(name, entry);
      }
    }
  }
  return [...found.values()];
}
