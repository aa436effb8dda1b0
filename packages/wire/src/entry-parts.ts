import { DecodeError, Reader } from '@flotilla/base';
import { checkCommandCount, emptyCommand, Op, operations, readCommand } from './commands.ts';
import { EntryBody, entryBodyOf, readBatchHead, readEntryHead } from './entry.ts';
import { isSupportedFormat } from './limits.ts';
import { MoveStep, readMoveEntry } from './move-entries.ts';
import { shardOfField } from './placement.ts';
import { readSplitEntry } from './split-entries.ts';
import { readTimeBody } from './time-entries.ts';

/** One action in a data group's entry, such as one command of a batch; used to inspect logs. */
export interface EntryPart {
  readonly name: EntryPartName;
  readonly shard: number;
  /** The command's key, or the start of its range. */
  readonly key: Uint8Array | undefined;
}

export type EntryPartName = keyof typeof Op | keyof typeof MoveStep | 'expire' | 'split';

/**
 * Actions that are rejected while a disk is nearly full. Deletes are exempt because they free space. Of the
 * move steps, only pages are rejected: the final changes must proceed, because the shard is frozen by then.
 */
const partsNeedingSpace: ReadonlySet<EntryPartName> = new Set<EntryPartName>([
  ...(Object.keys(Op) as (keyof typeof Op)[]).filter((name) => operations[Op[name]].needsSpace),
  'importChunk',
  'split',
]);

function nameOf<Name extends string>(codes: Readonly<Record<Name, number>>, code: number): Name {
  const found = (Object.keys(codes) as Name[]).find((name) => codes[name] === code);
  if (found === undefined) throw new DecodeError(`operation ${code} is not known`, { code });
  return found;
}

/** Returns no parts for an entry that concerns no shard. Throws `DecodeError` if any part is invalid. */
export function entryParts(entry: Uint8Array): readonly EntryPart[] {
  if (entry.length === 0) return [];
  const head = readEntryHead(entry);
  const { format, kind, count, bodyAt } = head;
  if (!isSupportedFormat(format)) throw new DecodeError(`entry format ${format} is not known`, { format });
  const from = new Reader(entry, bodyAt);
  switch (entryBodyOf(head)) {
    case EntryBody.clientBatch: {
      readBatchHead(from);
      checkCommandCount(count, from);
      return Array.from({ length: count }, () => {
        const command = emptyCommand();
        readCommand(from, command);
        return { name: nameOf(Op, command.op), shard: shardOfField(command.shard), key: command.key };
      });
    }
    case EntryBody.time:
      return readTimeBody(from).map(({ shard }) => ({ name: 'expire', shard, key: undefined }));
    case EntryBody.move: {
      const { step, shard } = readMoveEntry(from);
      return [{ name: nameOf(MoveStep, step), shard, key: undefined }];
    }
    case EntryBody.split:
      return [{ name: 'split', shard: readSplitEntry(from).shard, key: undefined }];
    case EntryBody.upgrade:
    case EntryBody.backup:
      return [];
    case undefined:
      throw new DecodeError(`entry body ${kind} is not known`, { kind });
  }
}

/**
 * Whether a data group's entry is allowed while a disk is nearly full. It accepts any bytes: a leader rejects
 * an unknown operation individually and still proposes the batch, so such entries reach followers.
 */
export function isAllowedOnFullDisk(entry: Uint8Array): boolean {
  try {
    return !entryParts(entry).some(({ name }) => partsNeedingSpace.has(name));
  } catch (error) {
    if (error instanceof DecodeError) return false;
    throw error;
  }
}
