import { Reader, Writer } from '@flotilla/base';
import {
  type Command,
  emptyCommand,
  encodeFeedStamp,
  type FeedStamp,
  isFeedOp,
  readBatchHead,
  readCommand,
  readEntryHead,
  writeCommand,
} from '@flotilla/wire';

/** Returns a copy of a well-formed batch in which each feed command has the leader's stamp, whatever the client sent. */
export function stampFeedCommands(entry: Uint8Array, stampOf: (command: Command) => FeedStamp): Uint8Array {
  const { count, bodyAt } = readEntryHead(entry);
  const from = new Reader(entry, bodyAt);
  readBatchHead(from);
  const out = new Writer(entry.length + 12 * count);
  out.raw(entry.subarray(0, from.at));
  const command = emptyCommand();
  for (let left = count; left > 0; left--) {
    const start = from.at;
    readCommand(from, command);
    if (isFeedOp(command.op)) {
      command.key = encodeFeedStamp(stampOf(command));
      writeCommand(out, command);
    } else {
      out.raw(entry.subarray(start, from.at));
    }
  }
  return out.take();
}
