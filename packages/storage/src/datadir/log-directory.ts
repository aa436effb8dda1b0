import { rm, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { CorruptionError } from '@flotilla/base';
import type { DiskSpace, Hasher, LogSink, ReplicaRecord, Timers } from '@flotilla/ports';
import { logLimits, logSpareFreeBytesMin } from '../limits.ts';
import { commitCounter } from '../lmdb/commit-record.ts';
import type { LmdbEnvironment } from '../lmdb/environment.ts';
import { recoverLmdbLogs } from '../lmdb-log/recovery.ts';
import { logTablesOf } from '../lmdb-log/write-logs.ts';
import type { StoredLog } from '../stored-log.ts';
import type { LogWriterOptions } from '../wal/log-writer.ts';
import { type RecoveredLog, recoverLog } from '../wal/recovery.ts';
import { segmentNumbers } from '../wal/segment.ts';
import { SegmentFiles } from '../wal/segment-files.ts';
import { segmentsIn } from '../wal/segment-source.ts';
import { storedLogs } from '../wal/stored-logs.ts';
import { writeSegmentedLogs } from '../wal/write-logs.ts';
import { SampledDiskSpace } from './disk-space.ts';
import { notConverted } from './errors.ts';
import { type IdentityFile, type StoreIdentity, writeIdentity } from './identity.ts';
import { pathExists } from './path-exists.ts';
import {
  checkIncarnation,
  noIdentity,
  noSentinel,
  openEnvironment,
  openOrExplain,
  unreadable,
} from './sentinel.ts';
import { syncDirectory } from './sync-directory.ts';

/** Finds, creates or converts the log of a locked data directory. */

const SEGMENTED_LOG = 'wal';
const LMDB_LOG = 'log';
const PROGRESS_BYTES = 256 * 1024 * 1024;

export interface OpenLogOptions {
  readonly timers: Timers;
  readonly hasher: Hasher;
  readonly log?: LogSink;
  readonly segmentBytes?: number;
}

export function segmentedLogPath(directory: string): string {
  return join(directory, SEGMENTED_LOG);
}

export function lmdbLogPath(directory: string): string {
  return join(directory, LMDB_LOG);
}

/** A directory that is not established must not have commits in either kind of log. */
export async function refuseUsedLog(
  path: string,
  file: IdentityFile | undefined,
  hasher: Hasher,
): Promise<void> {
  if (pathExists(join(lmdbLogPath(path), 'data.mdb'))) await withLmdbLog(path, file, () => undefined);
  if (segmentNumbers(segmentedLogPath(path)).length === 0) return;
  if (readIntactLog(path, hasher).last?.commits !== 0) throw noIdentity(path, segmentedLogPath(path));
}

/**
 * Returns the contents of the segmented log, which this creates or converts if necessary. A conversion takes
 * effect when the identity file is replaced, so after a crash one of the two logs is complete and counts.
 */
export async function openLog(
  path: string,
  file: IdentityFile,
  options: OpenLogOptions,
): Promise<RecoveredLog> {
  const { identity, state } = file;
  if (state !== 'established') await ensureEmptyLog(path, identity, options);
  else if (file.hasLmdbLog === true) await convertLmdbLog(path, file, options);
  if (file.hasLmdbLog === true) await writeIdentity(path, { ...file, hasLmdbLog: false });
  const log = readOwnLog(path, identity, options.hasher);
  if (log.tornBlocks.length > 0) options.log?.log('warn', 'log-tail-discarded', { ...log.tornBlocks[0] });
  const { unreadableBlocks: blocks } = log;
  if (blocks.length > 0)
    options.log?.log('warn', 'log-blocks-unreadable', { ...blocks[0], count: blocks.length });
  await removeLmdbLog(path);
  return log;
}

/** Throws `DataDirectoryError` unless the segmented log exists, can be used and belongs to this identity. */
export function readOwnLog(path: string, identity: StoreIdentity, hasher: Hasher): RecoveredLog {
  if (segmentNumbers(segmentedLogPath(path)).length === 0) throw noSentinel(segmentedLogPath(path), identity);
  const log = readIntactLog(path, hasher);
  checkLogOwner(path, log, identity);
  return log;
}

export function replicasIn({ groups }: RecoveredLog): ReplicaRecord[] {
  return groups.map(({ log }) => log.record);
}

export function checkLogOwner(path: string, { segments, next }: RecoveredLog, identity: StoreIdentity): void {
  for (const segment of [...segments, ...(next === undefined ? [] : [next])]) {
    checkIncarnation(path, SEGMENTED_LOG, segment.incarnation, identity);
  }
}

/** Calls `use` with the logs in whichever format counts, and changes nothing. */
export async function withStoredLogs<T>(
  path: string,
  file: IdentityFile,
  hasher: Hasher,
  use: (logs: readonly StoredLog[]) => Promise<T>,
): Promise<T> {
  if (file.state !== 'established') {
    await refuseUsedLog(path, file, hasher);
    return use([]);
  }
  if (file.hasLmdbLog === true)
    return withLmdbLog(path, file, (environment) => use(lmdbLogs(path, environment, hasher)));
  return use(storedLogs(segmentedLogPath(path), readOwnLog(path, file.identity, hasher), hasher));
}

export async function removeLmdbLog(directory: string): Promise<void> {
  const path = lmdbLogPath(directory);
  if (!pathExists(path)) return;
  for (const name of ['data.mdb', 'lock.mdb']) await rm(join(path, name), { force: true });
  await syncDirectory(path);
  // The folder stays if it is a mount point or a link, or holds files of the operator.
  await rmdir(path).catch(() => undefined);
}

function readIntactLog(path: string, hasher: Hasher): RecoveredLog {
  try {
    const log = recoverLog(segmentsIn(segmentedLogPath(path)), hasher);
    if (log.problems[0] !== undefined) throw new CorruptionError(log.problems[0]);
    return log;
  } catch (cause) {
    throw unreadable(path, SEGMENTED_LOG, cause);
  }
}

/** Keeps a log of the same incarnation, so that the directory also opens on a full disk. */
async function ensureEmptyLog(path: string, identity: StoreIdentity, options: OpenLogOptions): Promise<void> {
  const log = segmentedLogPath(path);
  const [first] = recoverLog(segmentsIn(log), options.hasher).segments;
  if (first?.incarnation === identity.incarnation) await syncDirectory(path);
  else await new SegmentFiles(log, writerOptions(path, identity, options)).createLog(0);
}

async function convertLmdbLog(path: string, file: IdentityFile, options: OpenLogOptions): Promise<void> {
  const { hasher, log } = options;
  let total = 0;
  const onProgress = (bytes: number): void => {
    total += bytes;
    if (total % PROGRESS_BYTES < bytes) log?.log('info', 'log-conversion-progress', { bytes: total });
  };
  await withLmdbLog(path, file, async (environment) => {
    log?.log('info', 'log-conversion-started', { data: path });
    const logs = lmdbLogs(path, environment, hasher);
    // Peers compare the commit count with the one that they recorded (decision 64).
    const commits = commitCounter(environment.main) ?? 0;
    try {
      const writing = { ...writerOptions(path, file.identity, options), onProgress };
      await writeSegmentedLogs(segmentedLogPath(path), logs, commits, writing);
    } catch (cause) {
      await rm(segmentedLogPath(path), { recursive: true, force: true });
      throw await notConverted(path, 'log', cause);
    }
    log?.log('info', 'log-converted', { groups: logs.length, bytes: total });
  });
}

function lmdbLogs(path: string, environment: LmdbEnvironment, hasher: Hasher): StoredLog[] {
  return openOrExplain(path, LMDB_LOG, () => recoverLmdbLogs(hasher, logTablesOf(environment)));
}

async function withLmdbLog<T>(
  path: string,
  file: IdentityFile | undefined,
  use: (environment: LmdbEnvironment) => Promise<T> | T,
): Promise<T> {
  const opened: LmdbEnvironment[] = [];
  try {
    return await use(openEnvironment(path, LMDB_LOG, file, opened).environment);
  } finally {
    for (const environment of opened) await environment.close();
  }
}

function writerOptions(
  path: string,
  { incarnation }: StoreIdentity,
  options: OpenLogOptions,
): LogWriterOptions {
  const { timers, hasher, segmentBytes = logLimits.segmentBytes } = options;
  const disk = new SampledDiskSpace(path);
  disk.close();
  return { timers, hasher, incarnation, segmentBytes, ...logSpaceOptions(disk) };
}

export function logSpaceOptions(disk: DiskSpace): Pick<LogWriterOptions, 'mayGrow' | 'mayFill'> {
  return { mayGrow: () => disk.freeBytes() > logSpareFreeBytesMin, mayFill: () => disk.freeBytes() > 0 };
}
