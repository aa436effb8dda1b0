import { once } from 'node:events';
import { plural } from '@flotilla/base';
import PQueue from 'p-queue';
import { CommandFailure, ExitCode, type Failure, failureOf } from '../failure.ts';
import { parseRecordLine } from './json-line.ts';
import type { Line } from './line-reader.ts';

/**
 * Writes records of a stream with many writes in flight and little memory. The order of lines is kept where it
 * shows: a line waits for an earlier one with the same key, so that the last line of a key wins.
 */

const TWICE = 'a record that is stored twice is stored once';

const STOPPED = new CommandFailure('the load was stopped by a signal', ExitCode.refused, 'FLOTILLA_ABORTED');

export interface LoadTarget {
  put(key: Uint8Array, value: Uint8Array): Promise<unknown>;
}

export interface LoadOptions {
  /** Of lines that are bad or refused. A cluster that takes no writes ends a load all the same. */
  readonly continueOnError: boolean;
  readonly writesMax?: number;
  readonly bytesMax?: number;
  /** A line that was not stored, as soon as that is known. Awaited, so that a slow reader of these slows the load. */
  readonly onFailure: (line: number, message: string, endsLoad: boolean) => Promise<void>;
  readonly onProgress: (stored: number, endOffset: number) => void;
  /** Ctrl-C: nothing more is sent, and what is on its way is waited for. */
  readonly signal?: AbortSignal;
}

export interface LoadSummary {
  readonly stored: number;
  readonly failed: number;
  /** Keys and values of what was stored. */
  readonly bytes: number;
  /** Of a load that ended early: each line before this one was stored, or failed and was passed over. */
  readonly resumeLine: number | undefined;
  /** The failure to end with, when a write (and not a line) was at fault: the gravest one. */
  readonly writeFailure: Failure | undefined;
  /** Why the lines were not read to their end, if no line and no write was at fault. */
  readonly interruption: Failure | undefined;
}

/** Doubt must be told, whatever else happened; then an outage says more than a refusal. */
function gravity({ exitCode, report }: Failure): number {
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
  // An input may be idle for hours, and a reason to stop does not wait for its next line.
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
      if (writeFailure === undefined || gravity(failure) > gravity(writeFailure)) writeFailure = failure;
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
  // Also after the last line: Ctrl-C ends the program that feeds a pipe, too, which looks like the end of the input.
  if (interruption !== undefined) endAt(linesDone + 1);
  return { stored, failed, bytes, resumeLine, writeFailure, interruption };
}

/** How a load of that name ends if not all was stored: as its writes did, or its input, or else because of the lines. */
export function loadFailure(name: string, summary: LoadSummary): CommandFailure {
  const { failed, resumeLine, writeFailure, interruption } = summary;
  const lines = `${plural(failed, 'line')} of ${name}`;
  const howFar = resumeLine === undefined ? '' : `${resumeText(resumeLine)}. `;
  if (writeFailure === undefined && interruption !== undefined) {
    const { exitCode, report } = interruption;
    const advice = `Load ${name} again, whole or from that line on: ${TWICE}`;
    return new CommandFailure(`${report.message}. ${howFar}${advice}`, exitCode, report.code, report);
  }
  if (writeFailure === undefined) {
    const advice =
      resumeLine === undefined
        ? `Correct these lines and load them again: ${TWICE}`
        : 'Correct the line and load the file again, or use --continue-on-error to store all others';
    return new CommandFailure(`${lines} could not be stored. ${howFar}${advice}`);
  }
  const { exitCode, report } = writeFailure;
  const what = report.outcome === 'unknown' ? 'may not have been stored' : 'could not be stored';
  const also = interruption === undefined ? '' : `, and ${interruption.report.message}`;
  const advice = `Load the file again when that is over: ${TWICE}`;
  return new CommandFailure(`${lines} ${what}${also}. ${howFar}${advice}`, exitCode, report.code, report);
}

function resumeText(line: number): string {
  return `Line ${line} is the first that is not known to be stored, unless an earlier one is named above`;
}
