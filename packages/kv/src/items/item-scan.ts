import { type StateView, scanPage } from '@flotilla/ports';
import type { LiveItemKind } from '@flotilla/wire';
import { keyUnder, kindPrefixEnd } from '../records/keys.ts';
import type { ShardCopy } from '../shards/shard-copy.ts';
import { cursorAt } from './cursor.ts';
import { LIVE_KINDS } from './item-kinds.ts';

/**
 * Like `scanPage`, over the items of a copy from `cursor` on. Returns the cursor of the item that `take` left, or undefined
 * after the last item. Any cursor is a valid position. Session rows must be flushed first.
 */
export function scanItems(
  view: StateView,
  copy: ShardCopy,
  cursor: Uint8Array,
  take: (kind: LiveItemKind, name: Uint8Array, stored: Uint8Array) => boolean,
): Uint8Array | undefined {
  for (const kind of LIVE_KINDS) {
    if (kind < (cursor[0] ?? 0)) continue;
    const head = copy.headOf(kind);
    const from = kind === cursor[0] ? keyUnder(head, cursor.subarray(1)) : head;
    const takeItem = (key: Uint8Array, stored: Uint8Array): boolean =>
      take(kind, key.subarray(head.length), stored);
    const next = scanPage(view, from, kindPrefixEnd(head), takeItem, { isBulk: true });
    if (next !== undefined) return cursorAt(kind, next.subarray(head.length));
  }
  return undefined;
}
