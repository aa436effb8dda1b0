import { u32At } from '@flotilla/base';
import { ENTRY_BYTES_MAX, Flag, limits, SESSION_BYTES } from '@flotilla/wire';
import { getU16, isU53 } from '../records/fields.ts';

const COMMAND_HEAD_BYTES = 12;

/**
 * Returns whether the bytes from `bodyAt` to the end of the entry are exactly a session, a floor and `count`
 * commands. An undecodable entry must change nothing, so this runs before the first command executes. It
 * accepts the same input as `readBatchHead` and `readCommand`, without allocating a view per field.
 */
export function isWellFormedBatch(entry: Uint8Array, bodyAt: number, count: number): boolean {
  if (count === 0 || count > limits.batchCommands || entry.length > ENTRY_BYTES_MAX) return false;
  if (!isU53(entry, bodyAt + SESSION_BYTES)) return false;
  const end = entry.length;
  let at = bodyAt + SESSION_BYTES + 8;
  for (let left = count; left > 0; left--) {
    if (at + COMMAND_HEAD_BYTES > end) return false;
    const flags = entry[at + 1] as number;
    at += COMMAND_HEAD_BYTES + getU16(entry, at + 10);
    if ((flags & Flag.ifVersion) !== 0) {
      if (!isU53(entry, at)) return false;
      at += 8;
    }
    if ((flags & Flag.ifValue) !== 0) {
      if (at + 4 > end) return false;
      at += 4 + u32At(entry, at);
    }
    if ((flags & Flag.ttl) !== 0) {
      if (!isU53(entry, at)) return false;
      at += 8;
    }
    if (at + 4 > end) return false;
    at += 4 + u32At(entry, at);
  }
  return at === end;
}
