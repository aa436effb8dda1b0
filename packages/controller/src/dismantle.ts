import type { GroupRecord, ShardRecord } from '@flotilla/wire';
import { groupWords } from './words.ts';

/**
 * Removes each leaving group that owns no shard and appears in no intent. Its remaining copies, fences and
 * delayed messages can no longer affect any shard, so its ID may be reused.
 */
export function dismantle(
  groups: readonly GroupRecord[],
  shards: readonly ShardRecord[],
): { readonly groups: readonly GroupRecord[]; readonly note: string } {
  if (!groups.some((group) => group.leaving)) return { groups, note: '' };
  const named = new Set<number>();
  for (const { owner, intent } of shards) {
    named.add(owner);
    if (intent === undefined) continue;
    named.add(intent.target);
    named.add(intent.next);
  }
  const gone = groups.filter((group) => group.leaving && !named.has(group.gid)).map((group) => group.gid);
  if (gone.length === 0) return { groups, note: '' };
  return {
    groups: groups.filter((group) => !gone.includes(group.gid)),
    note: `; ${groupWords(gone)} dismantled`,
  };
}
