import { type DeletedItemKind, ItemKind, type LiveItemKind } from '@flotilla/wire';

/** The kinds of items in copy order. Pages and deltas also have a tombstone kind for each. */
export const LIVE_KINDS: readonly LiveItemKind[] = [ItemKind.record, ItemKind.row, ItemKind.system];

export function isLiveKind(kind: number | undefined): kind is LiveItemKind {
  return kind === ItemKind.record || kind === ItemKind.row || kind === ItemKind.system;
}

export function liveKindOf(kind: ItemKind): LiveItemKind {
  if (isLiveKind(kind)) return kind;
  if (kind === ItemKind.systemGone) return ItemKind.system;
  return kind === ItemKind.recordGone ? ItemKind.record : ItemKind.row;
}

export function deletedKindOf(kind: LiveItemKind): DeletedItemKind {
  if (kind === ItemKind.system) return ItemKind.systemGone;
  return kind === ItemKind.record ? ItemKind.recordGone : ItemKind.rowGone;
}
