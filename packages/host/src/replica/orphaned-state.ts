import {
  CorruptionError,
  compareBytes,
  type GroupName,
  must,
  prefixEnd,
  u32BigAt,
  u64BigAt,
} from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import { decodeMeta, generationPrefix, groupPrefix, metaKey, REPLICAS_END } from './layout.ts';

/**
 * Removes the state left by interrupted replica creations, and returns whether there was any. The state is
 * written before the log, so a crash in between leaves an unreferenced metadata record. If the group is
 * removed before the store restarts, nothing else deletes it. A state with applied entries is always kept,
 * because its missing log may indicate corruption.
 *
 * The record is deleted in the open transaction, not released: the replica may be recreated immediately, and
 * a deferred deletion would remove its new state.
 *
 * `nextGeneration` returns the generation of the group's next replica, or undefined if a replica exists.
 */
export function removeOrphanedState(
  stateStore: StateStore,
  nextGeneration: (group: GroupName) => number | undefined,
): boolean {
  let from = new Uint8Array(0);
  let isFound = false;
  for (;;) {
    const group = firstGroup(stateStore, from);
    if (group === undefined) return isFound;
    const end = must(prefixEnd(groupPrefix(group)), 'no group has the highest id');
    const generation = nextGeneration(group);
    if (generation !== undefined && contentsFrom(stateStore, group, generation) === 'orphan') {
      stateStore.delete(metaKey(group, generation));
      isFound = true;
    }
    from = end.slice();
  }
}

/** Returns the first group with data at or after the key. Corruption ends the search. */
function firstGroup(stateStore: StateStore, from: Uint8Array): GroupName | undefined {
  let group: GroupName | undefined;
  try {
    stateStore.scan(from, REPLICAS_END, (key) => {
      group = { gid: u32BigAt(key, 0), incarnation: u64BigAt(key, 4) };
      return false;
    });
  } catch (cause) {
    if (!(cause instanceof CorruptionError)) throw cause;
    return undefined;
  }
  return group;
}

/** Whether a new replica at this generation would overwrite or release data. */
export function hasUsedState(stateStore: StateStore, group: GroupName, generation: number): boolean {
  return contentsFrom(stateStore, group, generation) === 'used';
}

type Contents = 'empty' | 'orphan' | 'used';

/**
 * Classifies what is stored for this generation and the later ones. An orphan is only a metadata record with applied
 * index 0.
 */
function contentsFrom(stateStore: StateStore, group: GroupName, generation: number): Contents {
  const record = metaKey(group, generation);
  let contents: Contents = 'empty';
  try {
    stateStore.scan(generationPrefix(group, generation), prefixEnd(groupPrefix(group)), (key, value) => {
      contents = compareBytes(key, record) === 0 && decodeMeta(value).appliedIndex === 0 ? 'orphan' : 'used';
      return contents === 'orphan';
    });
  } catch (cause) {
    if (!(cause instanceof CorruptionError)) throw cause;
    return 'used';
  }
  return contents;
}
