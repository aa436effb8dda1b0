import { Reader } from '@flotilla/base';
import { type EntryHead, emptyCommand, Op, readBatchHead, readCommand, shardOfField } from '@flotilla/wire';
import { StandbyStep } from '@flotilla/wire/internal/standby';

/** Whether a client batch has the step with which a resync empties a shard. */
export function hasReset(entry: Uint8Array, head: EntryHead, shard: number): boolean {
  const from = new Reader(entry, head.bodyAt);
  const command = emptyCommand();
  readBatchHead(from);
  for (let left = head.count; left > 0; left--) {
    readCommand(from, command);
    const isReset = command.op === Op.restore && command.value[0] === StandbyStep.reset;
    if (isReset && shardOfField(command.shard) === shard) return true;
  }
  return false;
}
