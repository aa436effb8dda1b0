import { DecodeError, Reader } from '@flotilla/base';
import {
  type Command,
  checkCommandCount,
  emptyCommand,
  Op,
  operations,
  readCommand,
} from '../data/commands.ts';
import { shardOfField } from '../data/placement.ts';
import { MoveStep, readMoveEntry } from '../moves/move-entries.ts';
import { readTierEntry, TierStep } from '../tiering/tier-entries.ts';
import { decodeTransactionCommand, isTransactionOp, partsOf } from '../transactions/transactions.ts';
import { isSupportedFormat } from '../versions.ts';
import { EntryBody, type EntryHead, entryBodyOf, readBatchHead, readEntryHead } from './entry.ts';
import { readEviction } from './eviction-entries.ts';
import { readSplitEntry } from './split-entries.ts';
import { readTimeBody } from './time-entries.ts';

/** One action in a data group's entry, such as one command of a batch; used to inspect logs. */
export interface EntryPart {
  readonly name: EntryPartName;
  readonly shard: number;
  /** The command's key, or the start of its range. */
  readonly key: Uint8Array | undefined;
}

type EntryPartName =
  keyof typeof Op | keyof typeof MoveStep | keyof typeof TierStep | 'evictSessions' | 'expire' | 'split';

function nameOf<Name extends string>(codes: Readonly<Record<Name, number>>, code: number): Name {
  const found = (Object.keys(codes) as Name[]).find((name) => codes[name] === code);
  if (found === undefined) throw new DecodeError(`operation ${code} is not known`, { code });
  return found;
}

function commandsOf(entry: Uint8Array, { count, bodyAt }: EntryHead): Command[] {
  const from = new Reader(entry, bodyAt);
  readBatchHead(from);
  checkCommandCount(count, from);
  return Array.from({ length: count }, () => {
    const command = emptyCommand();
    readCommand(from, command);
    return command;
  });
}

/** Returns no parts for an entry that concerns no shard. Throws `DecodeError` if any part is invalid. */
export function entryParts(entry: Uint8Array): readonly EntryPart[] {
  if (entry.length === 0) return [];
  const head = readEntryHead(entry);
  const { format, kind, bodyAt } = head;
  if (!isSupportedFormat(format)) throw new DecodeError(`entry format ${format} is not known`, { format });
  const from = new Reader(entry, bodyAt);
  switch (entryBodyOf(head)) {
    case EntryBody.clientBatch:
      return commandsOf(entry, head).map(({ op, shard, key }) => ({
        name: nameOf(Op, op),
        shard: shardOfField(shard),
        key,
      }));
    case EntryBody.time:
      return readTimeBody(from).map(({ shard }) => ({ name: 'expire', shard, key: undefined }));
    case EntryBody.move: {
      const { step, shard } = readMoveEntry(from);
      return [{ name: nameOf(MoveStep, step), shard, key: undefined }];
    }
    case EntryBody.split:
      return [{ name: 'split', shard: readSplitEntry(from).shard, key: undefined }];
    case EntryBody.eviction:
      return [{ name: 'evictSessions', shard: readEviction(from).shard, key: undefined }];
    case EntryBody.tier: {
      const tier = readTierEntry(from, format);
      if (tier.step === TierStep.sample) return [];
      return tier.values.map(({ key }) => ({ name: nameOf(TierStep, tier.step), shard: tier.shard, key }));
    }
    case EntryBody.upgrade:
    case EntryBody.backup:
    case EntryBody.journal:
    case EntryBody.merge:
    case EntryBody.createRanges:
    case EntryBody.watchPolicy:
    case EntryBody.startChain:
      return [];
    case undefined:
      throw new DecodeError(`entry body ${kind} is not known`, { kind });
  }
}

/**
 * Whether a command needs disk space. A transaction that only reads and deletes needs none: its intents and decision
 * are soon removed.
 */
function needsSpace({ op, value }: Command): boolean {
  if (!Object.hasOwn(operations, op)) return true;
  if (!operations[op].needsSpace) return false;
  if (!isTransactionOp(op)) return true;
  const parts = partsOf(decodeTransactionCommand(op, value));
  return parts.some(({ writes }) => writes.some((write) => write.value !== undefined));
}

/**
 * Whether a data group's entry is allowed while a disk is nearly full. It accepts any bytes: a leader rejects
 * an unknown operation individually and still proposes the batch, so such entries reach followers.
 */
export function isAllowedOnFullDisk(entry: Uint8Array): boolean {
  try {
    if (entry.length === 0) return true;
    const head = readEntryHead(entry);
    if (isSupportedFormat(head.format) && entryBodyOf(head) === EntryBody.clientBatch)
      return !commandsOf(entry, head).some(needsSpace);
    if (isSupportedFormat(head.format) && entryBodyOf(head) === EntryBody.split)
      return readSplitEntry(new Reader(entry, head.bodyAt)).cancel === true;
    // Of the move steps, only pages are rejected: the final changes must proceed, because the shard is frozen by then.
    return !entryParts(entry).some(({ name }) => name === 'importChunk' || name === 'recall');
  } catch (error) {
    if (error instanceof DecodeError) return false;
    throw error;
  }
}
