import { join } from 'node:path';
import { CorruptionError } from '@flotilla/base';
import type { DiskSpace, Hasher, LogSink, ReplicaRecord, Timers } from '@flotilla/ports';
import { logLimits, logSpareFreeBytesMin } from '../limits.ts';
import type { LogWriterOptions } from '../wal/log-writer.ts';
import { type RecoveredLog, recoverLog } from '../wal/recovery.ts';
import { segmentNumbers } from '../wal/segment.ts';
import { SegmentFiles } from '../wal/segment-files.ts';
import { segmentsIn } from '../wal/segment-source.ts';
import { keepDiscardedFrame } from './discarded-frames.ts';
import { SampledDiskSpace } from './disk-space.ts';
import type { IdentityFile, StoreIdentity } from './identity.ts';
import { pathExists } from './path-exists.ts';
import {
  checkIncarnation,
  LMDB_LOG,
  noIdentity,
  noSentinel,
  unreadable,
  withEnvironment,
} from './sentinel.ts';
import { syncDirectory } from './sync-directory.ts';

/** Checks, creates and opens the segmented log of a locked data directory. */

const SEGMENTED_LOG = 'wal';

export interface OpenLogOptions {
  readonly timers: Timers;
  readonly hasher: Hasher;
  readonly log?: LogSink;
  readonly segmentBytes?: number;
}

export function segmentedLogPath(directory: string): string {
  return join(directory, SEGMENTED_LOG);
}

/** Throws if a log of either format has commits, which a directory that is not established must not have. */
export async function refuseUsedLog(
  path: string,
  file: IdentityFile | undefined,
  hasher: Hasher,
): Promise<void> {
  if (pathExists(join(path, LMDB_LOG, 'data.mdb'))) await withEnvironment(path, LMDB_LOG, file, () => {});
  if (segmentNumbers(segmentedLogPath(path)).length === 0) return;
  if (readIntactLog(path, hasher).last?.commits !== 0) throw noIdentity(path, segmentedLogPath(path));
}

/** Returns the contents of the segmented log, keeps a copy of a torn frame, and warns of what recovery has found. */
export async function openLog(
  path: string,
  identity: StoreIdentity,
  options: OpenLogOptions,
): Promise<RecoveredLog> {
  const log = readOwnLog(path, identity, options.hasher);
  for (const segment of log.misreadSegments) options.log?.log('warn', 'log-reads-differ', { segment });
  if (log.tornFrame !== undefined) {
    const kept = await keepDiscardedFrame(path, log.tornFrame);
    options.log?.log('warn', 'log-tail-discarded', { ...log.tornBlocks[0], ...kept });
  }
  const { unreadableBlocks: blocks } = log;
  if (blocks.length > 0)
    options.log?.log('warn', 'log-blocks-unreadable', { ...blocks[0], count: blocks.length });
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

function readIntactLog(path: string, hasher: Hasher): RecoveredLog {
  try {
    const log = recoverLog(segmentsIn(segmentedLogPath(path)), hasher);
    if (log.problems[0] !== undefined) throw new CorruptionError(log.problems[0]);
    return log;
  } catch (cause) {
    throw unreadable(path, SEGMENTED_LOG, cause);
  }
}

/** Creates an empty log. Keeps one of the same incarnation, so that the directory also opens on a full disk. */
export async function ensureEmptyLog(
  path: string,
  identity: StoreIdentity,
  options: OpenLogOptions,
): Promise<void> {
  const log = segmentedLogPath(path);
  const [first] = recoverLog(segmentsIn(log), options.hasher).segments;
  if (first?.incarnation === identity.incarnation) await syncDirectory(path);
  else await new SegmentFiles(log, writerOptions(path, identity, options)).createLog(0);
}

export function writerOptions(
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
