import { randomInt } from 'node:crypto';
import { limits } from '../limits.ts';
import { ReplyError } from '../resp/reply.ts';

interface Position {
  readonly owner: string;
  readonly key: string;
  readonly previous: string;
}

/**
 * Maps SCAN cursors to keys, which do not fit in an integer. Cursors are random, so that one from another
 * process is refused instead of skipping keys, and have 46 bits, so that they fit in the 14 digits of Lua's `tostring`.
 */
export class Cursors {
  readonly #positions = new Map<string, Position>();

  add(owner: string, key: string, previous: string): string {
    if (this.#positions.size === limits.cursors)
      this.#positions.delete(this.#positions.keys().next().value as string);
    for (;;) {
      const cursor = String(randomInt(1, 2 ** 46));
      if (this.#positions.has(cursor)) continue;
      this.#positions.set(cursor, { owner, key, previous });
      return cursor;
    }
  }

  /** Returns the last key examined. Drops the preceding cursor, so that a long scan does not displace others. */
  resume(owner: string, cursor: string): string {
    const position = this.#positions.get(cursor);
    if (position?.owner !== owner)
      throw new ReplyError(
        'ERR invalid cursor: it has expired or comes from another gateway; scan again from 0',
      );
    this.#positions.delete(position.previous);
    return position.key;
  }
}
