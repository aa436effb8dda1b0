import { formatList, plural } from '@flotilla/base';
import { domainWithQuorum, levelsOf } from '@flotilla/base/internal/store-choice';
import type { ClusterConfig } from '@flotilla/wire';
import { hasListedMoves } from '@flotilla/wire/internal/pools';
import type { Goal } from './goal.ts';
import { evenShares } from './shares.ts';

/** With fewer shards, one more or less changes the size of a group by over 10%. */
const SHARDS_PER_GROUP_MIN = 10;

/** Describes what is left to improve once the goal is reached. */
export function notesOf(config: ClusterConfig, goal: Goal): string[] {
  const { shards } = config;
  const { wanted, groups, controller, surplus } = goal;
  const notes: string[] = [];
  const exposed = [controller, ...groups].map(({ policy, regions, voters }) =>
    domainWithQuorum(levelsOf(policy, regions), voters),
  );
  const domains = new Set(exposed.flatMap((domain) => domain?.name ?? []));
  if (domains.size > 0)
    notes.push(`a quorum depends on ${formatList([...domains])}: add stores in other failure domains`);
  const counts = wanted.map(({ replicas }) => replicas);
  const [least, most] = [Math.min(...counts), Math.max(...counts)];
  if (most - least > 1)
    notes.push(
      `stores hold ${least} to ${most} replicas: failure domains or the placement policy prevent a better balance`,
    );
  if (config.origins !== undefined) {
    if (shards.length < groups.length)
      notes.push('some groups have no shard until more ranges have split: see flotilla shards');
  } else if (groups.length > 1 && shards.length < SHARDS_PER_GROUP_MIN * groups.length) {
    const sizes = `${plural(shards.length, 'shard')} for ${plural(groups.length, 'group')}`;
    notes.push(`there are only ${sizes}: flotilla shards double allows a finer balance`);
  }
  if (hasListedMoves(config)) return notes;
  const { homes, gids, share } = evenShares(config, groups);
  const shardCounts = gids.map((gid) => homes.get(gid)?.length ?? 0);
  const isUneven = goal.needsRebalance
    ? [...homes.values()].some((held) => held.filter(({ pinned }) => pinned).length > Math.ceil(share))
    : Math.max(...shardCounts) - Math.min(...shardCounts) > 1;
  if (isUneven && surplus.length === 0 && !groups.some(({ isNew }) => isNew))
    notes.push(
      'the groups hold uneven numbers of shards, because shards placed with flotilla move stay: move them to the smaller groups',
    );
  return notes;
}
