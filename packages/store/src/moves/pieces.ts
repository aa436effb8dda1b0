import { DecodeError, equalBytes } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { type Delta, type MoveEntry, MoveStep, openDelta, openPage, type Page } from '@flotilla/wire';

/** The position of a copy, either as applied or after its pending chunks. */
export interface Place {
  readonly cursor: Uint8Array;
  readonly isComplete: boolean;
  readonly pos: number;
}

export interface MoveName {
  readonly moveId: number;
  readonly shard: number;
}

/** A page or delta that continues the copy from its position. */
export interface Piece {
  readonly step: MoveEntry;
  readonly bytes: number;
  /** The position after this chunk. */
  readonly after: Place;
}

/** Why a response is unusable: it is corrupt, or does not match the copy's position. */
export type Misfit = 'damaged' | 'misfit';

export function samePlace(left: Place, right: Place): boolean {
  if (left.isComplete !== right.isComplete || left.pos !== right.pos) return false;
  // A complete copy has no next page, so its cursor is meaningless.
  return left.isComplete || equalBytes(left.cursor, right.cursor);
}

/** Apply repeats these checks; doing them here only avoids proposing no-op entries. */
export function pieceOfPage(bytes: Uint8Array, place: Place, move: MoveName, hasher: Hasher): Piece | Misfit {
  const page = opened(() => openPage(bytes, hasher));
  if (page === undefined) return 'damaged';
  const isHere = page.moveId === move.moveId && page.shard === move.shard;
  if (!isHere || place.isComplete || page.view < place.pos || !equalBytes(page.cursor, place.cursor)) {
    return 'misfit';
  }
  return {
    step: { step: MoveStep.importChunk, moveId: move.moveId, shard: move.shard, page: bytes },
    bytes: bytes.length,
    after: { cursor: page.next.slice(), isComplete: page.isLast, pos: place.pos },
  };
}

export function pieceOfDelta(
  bytes: Uint8Array,
  place: Place,
  move: MoveName,
  hasher: Hasher,
): Piece | Misfit {
  const delta = opened(() => openDelta(bytes, hasher));
  if (delta === undefined) return 'damaged';
  const isHere = delta.moveId === move.moveId && delta.shard === move.shard;
  if (!isHere || delta.from > place.pos || delta.to <= place.pos) return 'misfit';
  return {
    step: { step: MoveStep.importDelta, moveId: move.moveId, shard: move.shard, delta: bytes },
    bytes: bytes.length,
    after: { cursor: place.cursor, isComplete: place.isComplete, pos: delta.to },
  };
}

function opened<T extends Page | Delta>(open: () => T | undefined): T | undefined {
  try {
    return open();
  } catch (cause) {
    if (!(cause instanceof DecodeError)) throw cause;
    return undefined;
  }
}
