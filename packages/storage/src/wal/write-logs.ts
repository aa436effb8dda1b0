import { logLimits } from '../limits.ts';
import { unknownReplica } from '../replica-codec.ts';
import type { StoredLog } from '../stored-log.ts';
import { appendRecords } from './log-group.ts';
import { LogWriter, type LogWriterOptions } from './log-writer.ts';
import { type NewRecord, RecordKind } from './records.ts';
import { recoverLog } from './recovery.ts';
import { SegmentFiles } from './segment-files.ts';
import { segmentsIn } from './segment-source.ts';

/** Replaces `path` with a log that has these contents and this commit count. It is durable, but not atomic. */
export async function writeSegmentedLogs(
  path: string,
  logs: readonly StoredLog[],
  commits: number,
  options: LogWriterOptions & { readonly onProgress: (bytes: number) => void },
): Promise<void> {
  await new SegmentFiles(path, options).createLog(commits);
  const writer = new LogWriter(path, recoverLog(segmentsIn(path), options.hasher), options);
  const records: NewRecord[] = [];
  let bytes = 0;
  const flush = async (): Promise<void> => {
    const failure = await new Promise<Error | undefined>((done) =>
      writer.submit({ records: records.splice(0), bytes, isCommit: false, done }),
    );
    if (failure !== undefined) throw failure;
    options.onProgress(bytes);
    bytes = 0;
  };
  try {
    for (const record of recordsOf(logs)) {
      records.push(record);
      if ('batch' in record) bytes += record.batch.bytes;
      if (bytes >= logLimits.frameBytesMax || records.length >= logLimits.frameRecordsMax) await flush();
    }
    await flush();
  } finally {
    await writer.close();
  }
}

function* recordsOf(logs: readonly StoredLog[]): Generator<NewRecord> {
  for (const log of logs) {
    const { group, hardState, damage } = log;
    const replica = log.record ?? unknownReplica(group);
    yield { kind: RecordKind.reset, group, replica, hardState, corruption: damage[0] };
    for (const { entries } of log.runs()) yield* appendRecords(group, entries);
  }
}
