import { listed, timeWords } from '@flotilla/base';
import type { ClusterConfig, GroupStatus } from '@flotilla/wire';
import type { StuckMove } from '../move-watch.ts';
import type { Scene } from './scene.ts';

/** Moves that strand shards, and moves that stand still. */
export function findInMoves(scene: Scene): void {
  for (const [source, target, shards] of stranded(scene)) {
    const [are, them] = shards.length === 1 ? ['shard', 'it'] : ['shards', 'them'];
    scene.say({
      severity: 'critical',
      what: `${are} ${listed(shards)} ${shards.length === 1 ? 'is' : 'are'} served by nobody`,
      evidence: `group ${source} has handed ${them} over to group ${target.gid}, which has no leader`,
      next: `bring group ${target.gid} back: the move then ends by itself`,
      command: '',
    });
  }
  for (const { stuck } of scene.reports.values()) {
    for (const move of stuck) {
      // What has ended meanwhile is not stuck, whatever its last driver saw.
      if (scene.config.shards[move.shard]?.intent?.moveId === move.moveId) tellStuck(move, scene);
    }
  }
}

function tellStuck(move: StuckMove, { config, say }: Scene): void {
  const { moveId, shard, source, target, stillMs, problem } = move;
  const from = source === 0 ? '' : ` from group ${source}`;
  say({
    severity: 'warning',
    what: `move ${moveId} of shard ${shard}${from} to group ${target} has made no progress for ${timeWords(stillMs)}`,
    evidence: problem,
    ...adviceFor(move, config),
  });
}

function adviceFor(
  { moveId, shard, source, target, isPastFreeze }: StuckMove,
  { groups }: ClusterConfig,
): { readonly next: string; readonly command: string } {
  if (isPastFreeze) {
    return { next: `it is past cancelling: look at the logs of the stores of group ${target}`, command: '' };
  }
  if (groups.some(({ gid, leaving }) => gid === source && leaving)) {
    return {
      next: `it goes on when that is mended; group ${source} is leaving, so the shard cannot stay`,
      command: '',
    };
  }
  // The id alone would name all moves that its config ordered.
  const command = `flotilla cancel ${moveId}/${shard}`;
  return { next: 'it goes on when that is mended; cancelled, the shard stays where it is', command };
}

/** By source and target: shards whose source is frozen while nobody leads the target. */
function stranded({
  config,
  groups,
  reports,
}: Scene): readonly (readonly [number, GroupStatus, readonly number[]])[] {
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
