import { binaryText, plural } from '@flotilla/base';
import type { WriteOptions } from '@flotilla/client';
import { CommandFailure, ExitCode, type Failure, failureOf } from '../../framework/failure.ts';
import type { DumpMarks } from './dump-marks.ts';
import type { LoadRecord } from './record.ts';
import { type Entries, type Entry, MALFORMED_INPUT, malformedInput } from './source.ts';
import { WorkersFound } from './workers-found.ts';

/**
 * Writes a stream of records concurrently with bounded memory. Writes to the same key are serialized, so the
 * last line for a key wins.
 */

const RETRY_IS_SAFE = 'loading a record twice is safe';

const STOPPED = new CommandFailure('the load was stopped by a signal', ExitCode.refused, 'FLOTILLA_ABORTED');

/** With this, a target skips a record that has `ifAbsent`. */
export const KEY_EXISTS: CommandFailure = new CommandFailure(
  'the key exists',
  ExitCode.refused,
  'FLOTILLA_CONFLICT',
);

export interface LoadTarget {
  put(key: Uint8Array, value: Uint8Array, conditions?: WriteOptions): Promise<unknown>;
}

export interface LoadOptions {
  /** Skip invalid or rejected lines. An unavailable cluster still stops the load. */
  readonly continueOnError: boolean;
  /** Treat every record as if it had `ifAbsent`. */
  readonly ifAbsent?: boolean;
  readonly writesMax?: number;
  readonly bytesMax?: number;
  /** Reports a failed line. Awaited, so that a slow consumer applies backpressure. */
  readonly onFailure: (line: number, message: string, endsLoad: boolean) => Promise<void>;
  /** Awaited before the record that names the source is written. It rejects to stop the load. */
  readonly onSource?: ((marks: DumpMarks) => Promise<void>) | undefined;
  readonly onProgress: (stored: number) => void;
  /** Stops sending and waits for the writes in flight. */
  readonly signal?: AbortSignal;
}

export interface LoadSummary {
  readonly stored: number;
  readonly failed: number;
  /** Records skipped because of `ifAbsent`. */
  readonly existing: number;
  /** Records skipped because their `expiresAt` has passed. */
  readonly expired: number;
  /** Records of locks, elections and running jobs, which are never copied. */
  readonly locks: number;
  /** Records of the queues that are skipped. */
  readonly queueRecords: number;
  /** Total size of the stored keys and values. */
  readonly bytes: number;
  /** Set if the load stopped early. Every earlier line was stored, or reported and skipped. */
  readonly resumeLine: number | undefined;
  /** The most severe write failure. */
  readonly writeFailure: Failure | undefined;
  /** The signal, input error or worker that stopped the load. */
  readonly interruption: Failure | undefined;
}

/** Ranks a failure. An unknown outcome outranks an outage, which outranks a rejection. */
function severity({ exitCode, report }: Failure): number {
  return (exitCode === ExitCode.unavailable ? 1 : 0) + (report.outcome === 'unknown' ? 2 : 0);
}

/** The earlier of the record's two possible expiries, in ms from now; infinite if it has none. */
function ttlOf({ ttl = Number.POSITIVE_INFINITY, expiresAt }: LoadRecord): number {
  return expiresAt === undefined ? ttl : Math.min(ttl, expiresAt - Date.now());
}

function writeOptions(ttl: number, ifAbsent: boolean | undefined): WriteOptions | undefined {
  if (Number.isFinite(ttl)) return ifAbsent ? { ttl, ifAbsent } : { ttl };
  return ifAbsent ? { ifAbsent } : undefined;
}

export async function loadEntries(
  entries: Entries,
  target: LoadTarget,
  options: LoadOptions,
): Promise<LoadSummary> {
  const writesMax = options.writesMax ?? 4_096;
  const bytesMax = options.bytesMax ?? 16 * 1024 * 1024;
  const keysInFlight = new Set<string>();
  let bytesInFlight = 0;
  const counts = { stored: 0, existing: 0, expired: 0, locks: 0, queueRecords: 0 };
  let failed = 0;
  let bytes = 0;
  let resumeLine: number | undefined;
  let writeFailure: Failure | undefined;
  let interruption: Failure | undefined;
  let nextLine = 1;
  let wake: (() => void) | undefined;

  const endAt = (line: number): void => {
    resumeLine = Math.min(line, resumeLine ?? line);
  };
  const fail = (line: number, message: string, isOutage = false): Promise<void> => {
    const endsLoad = isOutage || !options.continueOnError;
    failed += 1;
    if (endsLoad) endAt(line);
    return options.onFailure(line, message, endsLoad);
  };
  const mustStop = (): boolean => resumeLine !== undefined || interruption !== undefined;
  const interrupt = (error: unknown): void => {
    interruption ??= failureOf(error);
    wake?.();
  };
  const onSignal = (): void => interrupt(STOPPED);
  const reader = entries[Symbol.asyncIterator]();
  // The input may be idle for hours, so stopping must not wait for the next line.
  const nextPart = (): Promise<Iterable<Entry> | undefined> =>
    new Promise((resolve) => {
      wake = () => {
        if (mustStop()) resolve(undefined);
      };
      reader.next().then(({ value }) => resolve(value), interrupt);
    });
  /** Resolves when a write has ended or the load is interrupted. */
  const nextChange = (): Promise<void> =>
    new Promise((resolve) => {
      wake = () => {
        wake = undefined;
        resolve();
      };
    });

  /** Writes one record. It never rejects. */
  const write = async (name: string, line: number, record: LoadRecord): Promise<void> => {
    const { key, value, ifAbsent = options.ifAbsent } = record;
    const size = key.length + value.length;
    const ttl = ttlOf(record);
    keysInFlight.add(name);
    bytesInFlight += size;
    try {
      if (record.skipped !== undefined) counts[record.skipped] += 1;
      else if (ttl < 1) counts.expired += 1;
      else {
        await target.put(key, value, writeOptions(ttl, ifAbsent));
        counts.stored += 1;
        bytes += size;
      }
    } catch (error) {
      const failure = failureOf(error);
      if (error instanceof WorkersFound) {
        endAt(line);
        interrupt(error);
      } else if (ifAbsent && failure.report.code === 'FLOTILLA_CONFLICT') counts.existing += 1;
      else {
        if (writeFailure === undefined || severity(failure) > severity(writeFailure)) writeFailure = failure;
        await fail(line, failure.report.message, failure.exitCode === ExitCode.unavailable).catch(interrupt);
      }
    }
    keysInFlight.delete(name);
    bytesInFlight -= size;
    options.onProgress(counts.stored);
    wake?.();
  };

  const mustWait = (name: string, { key, value }: LoadRecord): boolean =>
    keysInFlight.has(name) || (bytesInFlight > 0 && bytesInFlight + key.length + value.length > bytesMax);

  const writeAll = async (part: Iterable<Entry>): Promise<void> => {
    for (const entry of part) {
      let record: LoadRecord;
      try {
        record = entry.parse();
      } catch (error) {
        const { code, message } = error as CommandFailure;
        if (code === MALFORMED_INPUT) throw malformedInput(message, entry.line);
        await fail(entry.line, message);
        nextLine = entry.nextLine;
        if (mustStop()) return;
        continue;
      }
      if ((record.dumpOf ?? record.sourceCluster) !== undefined) await options.onSource?.(record);
      const name = binaryText(record.key);
      // Backpressure: the input is not read while a write waits.
      // A full window is refilled by halves, which keeps the batches large.
      if (keysInFlight.size >= writesMax)
        while (!mustStop() && 2 * keysInFlight.size > writesMax) await nextChange();
      while (!mustStop() && mustWait(name, record)) await nextChange();
      if (mustStop()) return;
      void write(name, entry.line, record);
      nextLine = entry.nextLine;
    }
  };

  if (options.signal?.aborted) onSignal();
  options.signal?.addEventListener('abort', onSignal);
  while (!mustStop()) {
    const part = await nextPart();
    if (part === undefined || mustStop()) break;
    await writeAll(part).catch(interrupt);
  }
  // Not awaited: the input is closed only after a read that may still be waiting.
  void reader.return?.();
  while (keysInFlight.size > 0) await nextChange();
  options.signal?.removeEventListener('abort', onSignal);
  // Also applies at EOF: Ctrl-C kills the process feeding the pipe too, which looks like a normal end of
  // input.
  if (interruption !== undefined) endAt(nextLine);
  return { ...counts, failed, bytes, resumeLine, writeFailure, interruption };
}

/**
 * Builds the error for an incomplete load. Write failures take precedence, then interruptions, then bad
 * lines.
 */
export function loadFailure(name: string, summary: LoadSummary): CommandFailure {
  const { failed, resumeLine, writeFailure, interruption } = summary;
  const lines = `${plural(failed, 'line')} of ${name}`;
  const howFar =
    resumeLine === undefined || resumeLine === 1
      ? ''
      : `The lines before line ${resumeLine} have been processed. `;
  // Beside workers, loading a record twice is not safe.
  if (interruption?.report.code === 'FLOTILLA_CONFLICT') {
    const { exitCode, report } = interruption;
    return new CommandFailure(report.message, exitCode, report.code, report);
  }
  if (writeFailure === undefined && interruption !== undefined) {
    const { exitCode, report } = interruption;
    if (report.code === MALFORMED_INPUT) {
      const advice =
        summary.stored === 0
          ? '. Nothing was stored'
          : `. ${howFar}Resolve the cause and load the file again: ${RETRY_IS_SAFE}`;
      return new CommandFailure(`${name}: ${report.message}${advice}`, exitCode, report.code);
    }
    if (resumeLine === 1 && summary.stored === 0)
      return new CommandFailure(`${report.message}. Nothing was stored`, exitCode, report.code, report);
    const advice = `Load ${name} again from the start: ${RETRY_IS_SAFE}`;
    return new CommandFailure(`${report.message}. ${howFar}${advice}`, exitCode, report.code, report);
  }
  if (writeFailure === undefined) {
    const advice =
      resumeLine === undefined
        ? `Correct these lines and load them again: ${RETRY_IS_SAFE}`
        : 'Resolve the cause and load the file again';
    const done = summary.stored === 0 ? 'Nothing was stored. ' : howFar;
    return new CommandFailure(`${lines} could not be stored. ${done}${advice}`);
  }
  const { exitCode, report } = writeFailure;
  const what = report.outcome === 'unknown' ? 'may not have been stored' : 'could not be stored';
  const also = interruption === undefined ? '' : `, and ${interruption.report.message}`;
  const advice = `Resolve the cause and load the file again: ${RETRY_IS_SAFE}`;
  return new CommandFailure(`${lines} ${what}${also}. ${howFar}${advice}`, exitCode, report.code, report);
}
