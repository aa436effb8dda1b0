import { compareBytes } from '@flotilla/base';
import { ItemKind } from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';

/**
 * Returns the cursor that follows all items.
 *
 * A cursor identifies the next item to copy: kind u8 · name. Records come first in key order, then session
 * rows and system items, so cursors sort in copy order. The initial cursor is empty. The end cursor sorts after all kinds.
 *
 * The end cursor is stored, so it depends on the group's format. Format 2 reserves space for more item kinds.
 */
export function cursorEnd(format: number): Uint8Array {
  return Uint8Array.of(supports(format, 'systemItems') ? 0xff : ItemKind.row + 1);
}

export function cursorAt(kind: ItemKind, name: Uint8Array): Uint8Array {
  const cursor = new Uint8Array(1 + name.length);
  cursor[0] = kind;
  cursor.set(name, 1);
  return cursor;
}

/** Returns a negative number if the item precedes the cursor. `kind` must not be a tombstone kind. */
export function compareToCursor(kind: ItemKind, name: Uint8Array, cursor: Uint8Array): number {
  const at = cursor[0];
  if (at === undefined) return 1;
  return kind === at ? compareBytes(name, cursor.subarray(1)) : kind - at;
}
