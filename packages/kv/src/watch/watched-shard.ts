import type { SystemItemType } from '../system/system-format.ts';

type Visit<T> = (id: Uint8Array, payload: Uint8Array) => T;

/** What feeds and events need from their shard: its revision, and the methods of `SystemItems` for it. */
export interface WatchedShard {
  readonly number: number;
  revision(): number;
  advanceRevision(): void;
  scan(type: SystemItemType, fromId: Uint8Array, visit: Visit<boolean>, idPrefix?: Uint8Array): void;
  last(type: SystemItemType, idPrefix: Uint8Array, visit: Visit<void>): void;
  put(type: SystemItemType, id: Uint8Array, payload: Uint8Array, revision?: number): void;
  insert(type: SystemItemType, id: Uint8Array, payload: Uint8Array): void;
  delete(type: SystemItemType, id: Uint8Array): void;
}
