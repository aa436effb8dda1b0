import { once } from 'node:events';
import { plural } from '@flotilla/base';
import type { WriteOptions } from '@flotilla/client';
import PQueue from 'p-queue';
import { CommandFailure, ExitCode, type Failure, failureOf } from '../failure.ts';
import type { LoadRecord } from './record.ts';
import { type Entry, MALFORMED_INPUT } from './source.ts';

/**
 * Writes a stream of records concurrently with bounded memory. Writes to the same key are serialized, so the
 * last line for a key wins.
 */

const RETRY_IS_SAFE = 'loading a record twice is safe';

const STOPPED = new CommandFailure('the load was stopped by a signal', ExitCode.refused, 'FLOTILLA_ABORTED');

export interface LoadTarget {
  put(key: Uint8Array, value: Uint8Array, conditions?: WriteOptions): Promise<unknown>;
}

export interface LoadOptions {
  /** Skip invalid or rejected lines. An unavailable cluster still stops the load. */
  readonly continueOnError: boolean;
  readonly writesMax?: number;
  readonly bytesMax?: number;
  /** Reports a failed line. Awaited, so that a slow consumer applies backpressure. */
  readonly onFailure: (line: number, message: string, endsLoad: boolean) => Promise<void>;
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
  /** Total size of the stored keys and values. */
  readonly bytes: number;
  /** Set if the load stopped early. Every earlier line was stored, or reported and skipped. */
  readonly resumeLine: number | undefined;
  /** The most severe write failure. */
  readonly writeFailure: Failure | undefined;
  /** The signal or input error that stopped the load. */
  readonly interruption: Failure | undefined;
}

/** An unknown outcome outranks an outage, which outranks a rejection. */
function severity({ exitCode, report }: Failure): number {
  return (exitCode === ExitCode.unavailable ? 1 : 0) + (report.outcome === 'unknown' ? 2 : 0);
}

/** Writes a record with the earlier of its two possible expiries. */
async function store(target: LoadTarget, record: LoadRecord): Promise<'stored' | 'existing' | 'expired'> {
  const { key, value, ifAbsent, expiresAt = Number.POSITIVE_INFINITY } = record;
  const ttl = Math.min(record.ttl ?? Number.POSITIVE_INFINITY, expiresAt - Date.now());
  if (ttl < 1) return 'expired';
  try {
    await target.put(key, value, {
      ...(Number.isFinite(ttl) ? { ttl } : {}),
      ...(ifAbsent ? { ifAbsent } : {}),
    });
    return 'stored';
  } catch (error) {
    if (ifAbsent && failureOf(error).report.code === 'FLOTILLA_CONFLICT') return 'existing';
    throw error;
  }
}

export async function loadEntries(
  entries: AsyncIterable<Entry>,
  target: LoadTarget,
  options: LoadOptions,
): Promise<LoadSummary> {
  const queue = new PQueue({ concurrency: options.writesMax ?? 2_048 });
  const bytesMax = options.bytesMax ?? 16 * 1024 * 1024;
  const keysInFlight = new Set<string>();
  let bytesInFlight = 0;
  const counts = { stored: 0, existing: 0, expired: 0 };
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
  const nextEntry = (): Promise<Entry | undefined> =>
    new Promise((resolve) => {
      wake = () => {
        if (mustStop()) resolve(undefined);
      };
      reader.next().then(({ value }) => resolve(value), interrupt);
    });

  const write = async (name: string, line: number, record: LoadRecord): Promise<void> => {
    const size = record.key.length + record.value.length;
    try {
      // The load may have ended while this write was queued.
      if (mustStop()) return endAt(line);
      const result = await store(target, record);
      counts[result] += 1;
      if (result === 'stored') bytes += size;
    } catch (error) {
      const failure = failureOf(error);
      if (writeFailure === undefined || severity(failure) > severity(writeFailure)) writeFailure = failure;
      await fail(line, failure.report.message, failure.exitCode === ExitCode.unavailable);
    } finally {
      keysInFlight.delete(name);
      bytesInFlight -= size;
    }
    options.onProgress(counts.stored);
    wake?.();
  };

  options.signal?.addEventListener('abort', onSignal);
  while (!mustStop()) {
    const entry = await nextEntry();
    if (entry === undefined || mustStop()) break;
    let record: LoadRecord;
    try {
      record = entry.parse();
    } catch (error) {
      await fail(entry.line, (error as Error).message);
      nextLine = entry.nextLine;
      continue;
    }
    const name = Buffer.from(record.key).toString('latin1');
    const size = record.key.length + record.value.length;
    while (keysInFlight.has(name) || (bytesInFlight > 0 && bytesInFlight + size > bytesMax)) {
      await once(queue, 'next');
    }
    if (mustStop()) break;
    bytesInFlight += size;
    keysInFlight.add(name);
    queue.add(() => write(name, entry.line, record)).catch(interrupt);
    nextLine = entry.nextLine;
    // Backpressure: the input is not read while a write waits for a free slot.
    if (queue.size > 0) await queue.onEmpty();
  }
  // Not awaited: the input is closed only after a read that may still be waiting.
  void reader.return?.();
  await queue.onIdle();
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
  const howFar = resumeLine === undefined ? '' : `${resumeText(resumeLine)}. `;
  if (writeFailure === undefined && interruption !== undefined) {
    const { exitCode, report } = interruption;
    if (report.code === MALFORMED_INPUT) {
      const advice = summary.stored === 0 ? '' : `. Correct the file and load it again: ${RETRY_IS_SAFE}`;
      return new CommandFailure(`${name}: ${report.message}${advice}`, exitCode, report.code);
    }
    const advice = `Load ${name} again, from the start or from that line: ${RETRY_IS_SAFE}`;
    return new CommandFailure(`${report.message}. ${howFar}${advice}`, exitCode, report.code, report);
  }
  if (writeFailure === undefined) {
    const advice =
      resumeLine === undefined
        ? `Correct these lines and load them again: ${RETRY_IS_SAFE}`
        : 'Correct the line and load the file again, or use --continue-on-error to skip bad lines';
    return new CommandFailure(`${lines} could not be stored. ${howFar}${advice}`);
  }
  const { exitCode, report } = writeFailure;
  const what = report.outcome === 'unknown' ? 'may not have been stored' : 'could not be stored';
  const also = interruption === undefined ? '' : `, and ${interruption.report.message}`;
  const advice = `Resolve the cause and load the file again: ${RETRY_IS_SAFE}`;
  return new CommandFailure(`${lines} ${what}${also}. ${howFar}${advice}`, exitCode, report.code, report);
}

function resumeText(line: number): string {
  return `Line ${line} is the first that is not known to be stored, unless an earlier one is named above`;
}
