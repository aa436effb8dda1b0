import { isReadError, Xxh64 } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import type { StoredLog, StoredRun } from '../stored-log.ts';
import { type LogGroup, unreadableRun } from './log-group.ts';
import type { Run } from './records.ts';
import { type RecoveredLog, recoverLog } from './recovery.ts';
import { runProblem } from './replay.ts';
import { RunReader } from './run-reader.ts';
import { segmentsIn } from './segment-source.ts';

/** Reads a `wal` directory without the lock. While its store runs, the result may show false corruption. */
export function readStoredLogs(path: string): StoredLog[] {
  const hasher = new Xxh64();
  return storedLogs(path, recoverLog(segmentsIn(path), hasher), hasher);
}

/** The logs of all groups, in order of their names. Entries after a corrupt run are included for diagnosis. */
export function storedLogs(path: string, recovered: RecoveredLog, hasher: Hasher): StoredLog[] {
  const logs = recovered.groups.map(({ log, damage }) => ({
    group: log.name,
    record: log.record.raftId === 0 ? undefined : log.record,
    hardState: log.hardState,
    damage,
    runs: () => storedRuns(new RunReader(path, hasher), log),
  }));
  return logs.sort(
    ({ group: left }, { group: right }) => left.gid - right.gid || left.incarnation - right.incarnation,
  );
}

function* storedRuns(reader: RunReader, log: LogGroup): Generator<StoredRun> {
  try {
    for (const at of log.runs.keys()) yield readRun(reader, log, at);
  } finally {
    reader.close();
  }
}

function readRun(reader: RunReader, log: LogGroup, at: number): StoredRun {
  const run = log.runs[at] as Run;
  try {
    const entries = reader.entries(run);
    run.isCorrupt = entries === undefined;
    return { first: run.first, entries: entries ?? [], damage: runProblem(log, at) };
  } catch (cause) {
    const damage = `entries from ${run.first} on: they cannot be read (I/O error)`;
    if (!isReadError(cause)) throw cause;
    return { first: run.first, entries: [], damage, readError: unreadableRun(run, cause) };
  }
}
