/** The background work on table files. Jobs and their results are plain data, so they can pass between threads. */

import { CorruptionError, must, Scratch } from '@flotilla/base';
import { RecordCursor } from '@flotilla/ports';
import type { KeyRange } from '../../key-range.ts';
import { isOutOfSpace } from '../../out-of-space.ts';
import type { TableFiles } from '../ports.ts';
import { EntryCursor, isRedundant, NO_FORMER } from '../table/entries.ts';
import { TableFormat, type TableIdentity } from '../table/format.ts';
import { isIsolated } from '../table/read-retries.ts';
import { TableReaders } from '../table/table-reader.ts';
import { TableWriter, type WrittenTable } from '../table/table-writer.ts';
import { MergeCursor } from '../tree/merge-cursor.ts';
import { CorruptRangeError } from '../tree/run-cursor.ts';
import type { SortedRun } from '../tree/version.ts';
import type { TableShape } from '../tuning.ts';
import { withReadAhead } from './read-ahead.ts';

/** A merge whose output stays small ends after reading this many tables' worth of entries. */
const INPUT_TABLES_MAX = 2;
const READ_AHEAD_BLOCKS = 64;
const mergeReaderLimits = { indexCacheBytes: 0, blockCacheBytes: 0, openFilesMax: 32 };

interface Output {
  readonly identity: TableIdentity;
  readonly shape: TableShape;
}

export interface IngestedPart {
  readonly prefix: Uint8Array;
  readonly bytes: number;
  /** No other key lies between this part and the one before, so they can share a slice. */
  readonly isAdjacent: boolean;
}

/** Writes a table from entries in ascending order, encoded as the contents of one block of format 2. */
interface WriteJob extends Output {
  readonly kind: 'write';
  readonly entries: Uint8Array<ArrayBuffer>;
  /** If set, `entries` instead holds the `SortedRecords.records` of these parts. */
  readonly parts?: readonly IngestedPart[];
}

/** Merges the start of a range into at most one table. */
interface MergeJob extends Output {
  readonly kind: 'merge';
  /** Newest first. */
  readonly inputs: readonly Pick<SortedRun, 'slices'>[];
  readonly range: KeyRange;
  readonly dropsTombstones: boolean;
}

/** Reads a range that a merge could not read, and writes nothing. */
interface CheckJob extends Pick<MergeJob, 'inputs' | 'range'> {
  readonly kind: 'check';
}

interface RemoveJob {
  readonly kind: 'remove';
  readonly numbers: readonly number[];
}

export type Job = WriteJob | MergeJob | CheckJob | RemoveJob;

/** An input could not be read. That may be temporary. */
export interface ReadFailure {
  readonly kind: 'unreadable';
  readonly range: KeyRange;
  readonly table: number;
  readonly message: string;
  /** The disk reported an error, instead of returning wrong bytes. */
  readonly isSystemError: boolean;
  /** Other reads succeeded meanwhile. */
  readonly isIsolated: boolean;
}

/** The result of a job. Unless a job is `done`, it may leave a partial file. */
export type JobResult =
  /** `end` is set if a merge stopped before the end of its range. */
  | {
      readonly kind: 'done';
      readonly written?: WrittenTable | undefined;
      readonly end?: Uint8Array | undefined;
    }
  | ReadFailure
  /** A system call failed, and the job can be repeated. */
  | { readonly kind: 'failed'; readonly message: string; readonly isDiskFull?: boolean };

export interface JobRunner {
  /**
   * Runs a job. Only one may run at a time. `done` is called later. The runner takes over the entries of a
   * `WriteJob`.
   */
  run(job: Job, done: (result: JobResult) => void): void;
}

/** Throws only for a bug. */
export function runJob(files: TableFiles, job: Job): JobResult {
  try {
    if (job.kind === 'remove') {
      for (const number of job.numbers) files.remove(number);
      return { kind: 'done' };
    }
    if (job.kind === 'check') {
      readEntries(files, job);
      return { kind: 'done' };
    }
    const writer = new TableWriter(files, job.identity, job.shape);
    try {
      const end = job.kind === 'write' ? void copyEntries(job, writer) : mergeEntries(files, job, writer);
      return { kind: 'done', written: writer.finish(), end };
    } finally {
      writer.close();
    }
  } catch (error) {
    if (error instanceof CorruptRangeError && 'inputs' in job) return readFailure(files, job, error);
    const { syscall, message } = error as NodeJS.ErrnoException;
    if (syscall === undefined) throw error;
    const isDiskFull = isOutOfSpace(error);
    // The partial file holds the last free space, which the log may need.
    if (isDiskFull && 'identity' in job) runJob(files, { kind: 'remove', numbers: [job.identity.number] });
    return { kind: 'failed', message, isDiskFull };
  }
}

function readFailure(files: TableFiles, job: MergeJob | CheckJob, error: CorruptRangeError): ReadFailure {
  const slice = job.inputs.flatMap(({ slices }) => slices).find(({ table }) => table?.number === error.table);
  const table = must(slice?.table, 'merges skip the ranges that are recorded as corrupt');
  return {
    kind: 'unreadable',
    range: { from: error.range.from, to: error.range.to },
    table: table.number,
    message: error.message,
    isSystemError: !(error.cause instanceof CorruptionError),
    isIsolated: isIsolated(error.cause, files, table),
  };
}

function readEntries(files: TableFiles, { inputs, range }: CheckJob): void {
  const readers = new TableReaders(files, mergeReaderLimits);
  try {
    const cursor = new MergeCursor(readers, false);
    const scratch = new Scratch();
    for (let entry = cursor.open(inputs, range, false); entry !== undefined; entry = cursor.next())
      valueBlockAt(cursor, scratch);
  } finally {
    readers.close();
  }
}

function valueBlockAt({ current }: MergeCursor, scratch: Scratch): Uint8Array | undefined {
  return current.entry.isSeparate
    ? current.separate((reader, entry) => reader.valueBlock(entry, scratch))
    : undefined;
}

function copyEntries({ entries, parts }: WriteJob, writer: TableWriter): void {
  const entry = new EntryCursor();
  entry.reset(entries, TableFormat.compressed);
  if (parts === undefined) {
    while (entry.next()) writer.add(entry);
    return;
  }
  const { key } = entry;
  const record = new RecordCursor(entries);
  for (const { prefix, bytes, isAdjacent } of parts) {
    if (!isAdjacent) writer.endExtent();
    key.set(prefix);
    for (const end = record.end + bytes; record.end < end && record.next();) {
      const { suffixAt, suffixLength, valueAt } = record;
      for (let at = 0; at < suffixLength; at++) key[prefix.length + at] = entries[suffixAt + at] as number;
      entry.keyLength = prefix.length + suffixLength;
      entry.valueAt = valueAt;
      entry.valueLength = record.end - valueAt;
      writer.add(entry);
    }
  }
}

/** Returns the first key that was not merged, if there is one. */
function mergeEntries(files: TableFiles, job: MergeJob, writer: TableWriter): Uint8Array | undefined {
  const { tableBytes, blockBytes } = job.shape;
  const readers = new TableReaders(withReadAhead(files, READ_AHEAD_BLOCKS * blockBytes), mergeReaderLimits);
  try {
    const cursor = new MergeCursor(readers, false);
    const scratch = new Scratch();
    let readBytes = 0;
    for (let entry = cursor.open(job.inputs, job.range, false); entry !== undefined; entry = cursor.next()) {
      const isLongEnough =
        writer.bytes >= tableBytes || readBytes + cursor.hiddenBytes >= INPUT_TABLES_MAX * tableBytes;
      if (isLongEnough && readBytes > 0) return entry.key.slice(0, entry.keyLength);
      readBytes += entry.keyLength + Math.max(0, entry.valueLength);
      if (job.dropsTombstones) entry.formerLength = NO_FORMER;
      if (!isRedundant(entry)) writer.add(entry, valueBlockAt(cursor, scratch));
    }
    return undefined;
  } finally {
    readers.close();
  }
}
