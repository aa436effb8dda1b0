import { isReadError, Xxh64 } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import type { StoredEntryBatch, StoredLog } from '../stored-log.ts';
import { BatchReader } from './batch-reader.ts';
import { type LogGroup, unreadableBatch } from './log-group.ts';
import type { EntryBatch } from './records.ts';
import { type RecoveredLog, recoverLog } from './recovery.ts';
import { batchProblem } from './replay.ts';
import { segmentsIn } from './segment-source.ts';

/** Reads a `wal` directory without the lock. While its store runs, the result may show false corruption. */
export function readStoredLogs(path: string): StoredLog[] {
  const hasher = new Xxh64();
  return storedLogs(path, recoverLog(segmentsIn(path), hasher), hasher);
}

/** The logs of all groups, in order of their names. Entries after a corrupt batch are included for diagnosis. */
export function storedLogs(path: string, recovered: RecoveredLog, hasher: Hasher): StoredLog[] {
  const logs = recovered.groups.map(({ log, damage }) => ({
    group: log.name,
    record: log.record.raftId === 0 ? undefined : log.record,
    hardState: log.hardState,
    damage,
    runs: () => storedBatches(new BatchReader(path, hasher), log),
  }));
  return logs.sort(
    ({ group: left }, { group: right }) => left.gid - right.gid || left.incarnation - right.incarnation,
  );
}

function* storedBatches(reader: BatchReader, log: LogGroup): Generator<StoredEntryBatch> {
  try {
    for (const at of log.batches.keys()) yield readBatch(reader, log, at);
  } finally {
    reader.close();
  }
}

function readBatch(reader: BatchReader, log: LogGroup, at: number): StoredEntryBatch {
  const batch = log.batches[at] as EntryBatch;
  try {
    const entries = reader.entries(batch);
    batch.isCorrupt = entries === undefined;
    return { first: batch.first, entries: entries ?? [], damage: batchProblem(log, at) };
  } catch (cause) {
    const damage = `entries from ${batch.first} on: they cannot be read (I/O error)`;
    if (!isReadError(cause)) throw cause;
    return { first: batch.first, entries: [], damage, readError: unreadableBatch(batch, cause) };
  }
}
