import { DecodeError, putU53, Reader, type Writer } from '@flotilla/base';

/**
 * The replies to a poll that stays open. Each has results only for the positions that it lists, and the other shards have
 * no events. The poll ends with the first reply that is its last one, or that has no results.
 *
 *   results:  is last u8 · waited ms u32 · count u16 · index of a position u16… · one result per index
 */

export const POSITION_BYTES = 15;
const REVISION_AT = 7;

export function writeChangedIndexes(out: Writer, indexes: readonly number[]): void {
  out.u16(indexes.length);
  for (const index of indexes) out.u16(index);
}

export function readChangedIndexes(from: Reader, positionCount: number): number[] {
  const indexes: number[] = [];
  for (let left = from.u16(); left > 0; left--) indexes.push(from.u16());
  if (indexes.some((index) => index >= positionCount))
    throw new DecodeError('a reply names a position that its poll lacks');
  return indexes;
}

/** The positions of a poll that stays open. They are read and advanced in its encoded form, which saves memory. */
export class EncodedPositions {
  readonly count: number;
  readonly #body: Uint8Array;
  readonly #start: number;

  /** Changes `body`, which ends with the positions. */
  constructor(body: Uint8Array, count: number) {
    this.count = count;
    this.#body = body;
    this.#start = body.length - count * POSITION_BYTES;
  }

  /** Returns -1 if the poll has no position in the shard. */
  indexOf(shard: number): number {
    const body = this.#body;
    for (let low = 0, high = this.count - 1; low <= high;) {
      const middle = (low + high) >> 1;
      const at = this.#start + middle * POSITION_BYTES;
      const found = (body[at] as number) | ((body[at + 1] as number) << 8);
      if (found === shard) return middle;
      if (found < shard) low = middle + 1;
      else high = middle - 1;
    }
    return -1;
  }

  at(index: number): Readonly<Record<'shard' | 'epoch' | 'depth' | 'revision', number>> {
    const from = new Reader(this.#body, this.#start + index * POSITION_BYTES);
    return { shard: from.u16(), epoch: from.u32(), depth: from.u8(), revision: from.u53() };
  }

  advance(index: number, revision: number): void {
    putU53(this.#body, this.#start + index * POSITION_BYTES + REVISION_AT, revision);
  }
}
