import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { type Entry, EntryKind, type GroupName, must, Xxh64 } from '@flotilla/base';
import type { Hasher, LogReader, LogStore, LogWrite, ReplicaRecord } from '@flotilla/ports';
import { logLimits } from '../limits.ts';
import { realTimers } from '../lmdb/test-harness.ts';
import { unknownReplica } from '../replica-codec.ts';
import type { EntryBatch } from './records.ts';
import { type RecoveredLog, recoverLog } from './recovery.ts';
import { segmentPath } from './segment.ts';
import { SegmentFiles } from './segment-files.ts';
import { segmentsIn } from './segment-source.ts';
import { type SegmentedLogOptions, SegmentedLogStore } from './segmented-log-store.ts';

/** Helpers of the tests that use a real log. Not exported by the package. */

const defaultHasher = new Xxh64();

export function recover(path: string, hasher: Hasher = defaultHasher): RecoveredLog {
  return recoverLog(segmentsIn(path), hasher);
}

/** Opens the log in `path`, and creates it if the directory does not exist. */
export async function openLog(
  path: string,
  options: Partial<SegmentedLogOptions> = {},
): Promise<SegmentedLogStore> {
  const { segmentBytes = logLimits.segmentBytes, mayGrow = () => true, hasher = defaultHasher } = options;
  if (!existsSync(path)) {
    await new SegmentFiles(path, { hasher, incarnation: 'aa01', segmentBytes, mayGrow }).createLog(0);
  }
  return new SegmentedLogStore(path, recover(path, hasher), { timers: realTimers, hasher, ...options });
}

export async function commit(store: LogStore, ...writes: LogWrite[]): Promise<void> {
  const failure = await new Promise<Error | undefined>((resolve) => store.commit(writes, resolve));
  if (failure !== undefined) throw failure;
}

export function replicaOf(group: GroupName, changes: Partial<ReplicaRecord> = {}): ReplicaRecord {
  return { ...unknownReplica(group), raftId: 1, generation: 1, ...changes };
}

export function entriesOf(from: number, to: number, term = 1, bytes = 20): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, at) => ({
    index: from + at,
    term,
    kind: EntryKind.normal,
    data: new Uint8Array(bytes).fill(from + at + 7 * term),
  }));
}

export function allEntries(store: LogReader, group: GroupName): Entry[] {
  const { first, last } = store.span(group);
  const entries: Entry[] = [];
  while (first + entries.length <= last)
    entries.push(...store.entries(group, first + entries.length, last + 1, 1e9));
  return entries;
}

/** The live batch at this position in the group's log. */
export function storedBatch(path: string, { gid }: GroupName, at: number): EntryBatch {
  const found = recover(path).groups.find(({ log }) => log.name.gid === gid);
  return must(found?.log.batches.at(at), 'a batch');
}

export function changeSegment(path: string, segment: number, change: (file: Buffer) => unknown): void {
  const file = readFileSync(segmentPath(path, segment));
  change(file);
  writeFileSync(segmentPath(path, segment), file, { flag: 'r+' });
}

export function flipBit(path: string, { segment, offset }: Pick<EntryBatch, 'segment' | 'offset'>): void {
  changeSegment(path, segment, (file) => file.writeUInt8(file.readUInt8(offset) ^ 4, offset));
}
