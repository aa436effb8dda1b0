import { type DeletedItemKind, ItemKind, type LiveItemKind } from '@flotilla/wire';
import { recordVersion } from '../records/record-table.ts';
import { storedRowRevision } from '../sessions/session-row.ts';
import type { Shard } from '../shards/shard.ts';
import { systemItemRevision } from '../system/system-items.ts';

/** What a move needs to know about each kind of item that it copies. */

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

export function itemHead(shard: Shard, kind: LiveItemKind): Uint8Array {
  if (kind === ItemKind.system) return shard.systemHead;
  return kind === ItemKind.record ? shard.recordHead : shard.rowHead;
}

export function itemRevision(kind: LiveItemKind, stored: Uint8Array): number {
  if (kind === ItemKind.system) return systemItemRevision(stored);
  return kind === ItemKind.record ? recordVersion(stored) : storedRowRevision(stored);
}
