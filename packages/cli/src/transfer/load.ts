import { once } from 'node:events';
import { plural } from '@flotilla/base';
import PQueue from 'p-queue';
import { CommandFailure, ExitCode, type Failure, failureOf } from '../failure.ts';
import { parseRecordLine } from './json-line.ts';
import type { Line } from './line-reader.ts';

/**
 * Writes a stream of records concurrently with bounded memory. Writes to the same key are serialized, so the
 * last line for a key wins.
 */

const RETRY_IS_SAFE = 'loading a record twice is safe';

const STOPPED = new CommandFailure('the load was stopped by a signal', ExitCode.refused, 'FLOTILLA_ABORTED');

export interface LoadTarget {
  put(key: Uint8Array, value: Uint8Array): Promise<unknown>;
}

export interface LoadOptions {
  /** Skip invalid or rejected lines. An unavailable cluster still stops the load. */
  readonly continueOnError: boolean;
  readonly writesMax?: number;
  readonly bytesMax?: number;
  /** Reports a failed line. Awaited, so that a slow consumer applies backpressure. */
  readonly onFailure: (line: number, message: string, endsLoad: boolean) => Promise<void>;
  readonly onProgress: (stored: number, endOffset: number) => void;
  /** Stops sending and waits for the writes in flight. */
  readonly signal?: AbortSignal;
}

export interface LoadSummary {
  readonly stored: number;
  readonly failed: number;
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

export async function loadLines(
  lines: AsyncIterable<Line>,
  target: LoadTarget,
  options: LoadOptions,
): Promise<LoadSummary> {
  const queue = new PQueue({ concurrency: options.writesMax ?? 2_048 });
  const bytesMax = options.bytesMax ?? 16 * 1024 * 1024;
  const keysInFlight = new Set<string>();
  let bytesInFlight = 0;
  let stored = 0;
  let failed = 0;
  let bytes = 0;
  let endOffset = 0;
  let resumeLine: number | undefined;
  let writeFailure: Failure | undefined;
  let interruption: Failure | undefined;
  let linesDone = 0;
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
  const reader = lines[Symbol.asyncIterator]();
  // The input may be idle for hours, so stopping must not wait for the next line.
  const nextLine = (): Promise<Line | undefined> =>
    new Promise((resolve) => {
      wake = () => {
        if (mustStop()) resolve(undefined);
      };
      reader.next().then(({ value }) => resolve(value), interrupt);
    });

  const write = async (name: string, line: number, key: Uint8Array, value: Uint8Array): Promise<void> => {
    const size = key.length + value.length;
    try {
      // The load may have ended while this write was queued.
      if (mustStop()) return endAt(line);
      await target.put(key, value);
      stored += 1;
      bytes += size;
    } catch (error) {
      const failure = failureOf(error);
      if (writeFailure === undefined || severity(failure) > severity(writeFailure)) writeFailure = failure;
      await fail(line, failure.report.message, failure.exitCode === ExitCode.unavailable);
    } finally {
      keysInFlight.delete(name);
      bytesInFlight -= size;
    }
    options.onProgress(stored, endOffset);
    wake?.();
  };

  options.signal?.addEventListener('abort', onSignal);
  for (; !mustStop(); linesDone++) {
    const line = await nextLine();
    if (line === undefined || mustStop()) break;
    endOffset = line.endOffset;
    if (line.text !== undefined && line.text.trim() === '') continue;
    let record: { readonly key: Uint8Array; readonly value: Uint8Array };
    try {
      if (line.text === undefined) throw new Error(line.fault);
      record = parseRecordLine(line.text);
    } catch (error) {
      await fail(line.number, (error as Error).message);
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
    queue.add(() => write(name, line.number, record.key, record.value)).catch(interrupt);
    // Backpressure: the input is not read while a write waits for a free slot.
    if (queue.size > 0) await queue.onEmpty();
  }
  // Not awaited: the input is closed only after a read that may still be waiting.
  void reader.return?.();
  await queue.onIdle();
  options.signal?.removeEventListener('abort', onSignal);
  // Also applies at EOF: Ctrl-C kills the process feeding the pipe too, which looks like a normal end of
  // input.
  if (interruption !== undefined) endAt(linesDone + 1);
  return { stored, failed, bytes, resumeLine, writeFailure, interruption };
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
