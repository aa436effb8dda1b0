import type { GroupRecord, ShardRecord } from '@flotilla/wire';
import { formatGroups } from '../text.ts';

/**
 * Removes each leaving group that owns no shard and appears in no intent. Its remaining copies, fences and
 * delayed messages can no longer affect any shard, so its ID may be reused.
 */
export function removeDepartedGroups(
  groups: readonly GroupRecord[],
  shards: readonly ShardRecord[],
): { readonly groups: readonly GroupRecord[]; readonly note: string } {
  if (!groups.some((group) => group.leaving)) return { groups, note: '' };
  const referenced = new Set<number>();
  for (const { owner, intent } of shards) {
    referenced.add(owner);
    if (intent === undefined) continue;
    referenced.add(intent.target);
    referenced.add(intent.next);
  }
  const removed = groups
    .filter((group) => group.leaving && !referenced.has(group.gid))
    .map((group) => group.gid);
  if (removed.length === 0) return { groups, note: '' };
  return {
    groups: groups.filter((group) => !removed.includes(group.gid)),
    note: `; ${formatGroups(removed)} dismantled`,
  };
}
