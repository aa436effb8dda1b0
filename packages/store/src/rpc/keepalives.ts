import { Reader } from '@flotilla/base';
import {
  type Command,
  emptyCommand,
  Op,
  readBatchHead,
  readCommand,
  readEntryHead,
  urgencyOf,
} from '@flotilla/wire';

/**
 * A quiesced group needs up to two seconds longer to replace a frozen leader. A shorter lease could expire meanwhile, so its renewals
 * keep the group awake.
 */
const TTL_MS_MIN = 10_000;

const scratch: Command = emptyCommand();

/** Whether a valid batch only renews feeds and long leases. */
export function isKeepalive(entry: Uint8Array): boolean {
  const { count, bodyAt } = readEntryHead(entry);
  const from = new Reader(entry, bodyAt);
  readBatchHead(from);
  for (let left = count; left > 0; left--) {
    readCommand(from, scratch);
    if (urgencyOf(scratch) !== 'renewal' || (scratch.op === Op.put && scratch.ttl < TTL_MS_MIN)) return false;
  }
  return true;
}
