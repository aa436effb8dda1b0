import { DecodeError, equalBytes } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { type Delta, type MoveEntry, MoveStep, openDelta, openPage, type Page } from '@flotilla/wire';

/** The position of a copy, either as applied or after its pending chunks. */
export interface CopyPosition {
  readonly cursor: Uint8Array;
  readonly isComplete: boolean;
  readonly pos: number;
}

export interface MoveName {
  readonly moveId: number;
  readonly shard: number;
}

/** A page or delta that continues the copy from its position. */
export interface Chunk {
  readonly step: MoveEntry;
  readonly bytes: number;
  /** The position after this chunk. */
  readonly after: CopyPosition;
}

/** Why a response is unusable: it is corrupt, or does not match the copy's position. */
export type ChunkRejection = 'corrupt' | 'misfit';

export function samePosition(left: CopyPosition, right: CopyPosition): boolean {
  if (left.isComplete !== right.isComplete || left.pos !== right.pos) return false;
  // A complete copy has no next page, so its cursor is meaningless.
  return left.isComplete || equalBytes(left.cursor, right.cursor);
}

/**
 * Validates a page, and returns the chunk to propose. Apply repeats these checks; doing them here only avoids
 * proposing no-op entries.
 */
export function chunkOfPage(
  bytes: Uint8Array,
  position: CopyPosition,
  move: MoveName,
  hasher: Hasher,
): Chunk | ChunkRejection {
  const page = tryDecode(() => openPage(bytes, hasher));
  if (page === undefined) return 'corrupt';
  const isSameMove = page.moveId === move.moveId && page.shard === move.shard;
  if (
    !isSameMove ||
    position.isComplete ||
    page.view < position.pos ||
    !equalBytes(page.cursor, position.cursor)
  ) {
    return 'misfit';
  }
  return {
    step: { step: MoveStep.importChunk, moveId: move.moveId, shard: move.shard, page: bytes },
    bytes: bytes.length,
    after: { cursor: page.next.slice(), isComplete: page.isLast, pos: position.pos },
  };
}

export function chunkOfDelta(
  bytes: Uint8Array,
  position: CopyPosition,
  move: MoveName,
  hasher: Hasher,
): Chunk | ChunkRejection {
  const delta = tryDecode(() => openDelta(bytes, hasher));
  if (delta === undefined) return 'corrupt';
  const isSameMove = delta.moveId === move.moveId && delta.shard === move.shard;
  if (!isSameMove || delta.from > position.pos || delta.to <= position.pos) return 'misfit';
  return {
    step: { step: MoveStep.importDelta, moveId: move.moveId, shard: move.shard, delta: bytes },
    bytes: bytes.length,
    after: { cursor: position.cursor, isComplete: position.isComplete, pos: delta.to },
  };
}

function tryDecode<T extends Page | Delta>(open: () => T | undefined): T | undefined {
  try {
    return open();
  } catch (cause) {
    if (!(cause instanceof DecodeError)) throw cause;
    return undefined;
  }
}
