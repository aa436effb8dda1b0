import { plural } from '@flotilla/base';
import type { Db, KeyRecord, SavedRecord, Snapshot } from '@flotilla/client';
import { CommandFailure, ExitCode, failureOf } from '../../framework/failure.ts';
import type { Output } from '../../framework/output.ts';
import { untilSignal } from '../../framework/signals/until-signal.ts';
import { endOf, RecordPrinter } from './record-printer.ts';

/** A TTL in a snapshot counts from its instant, however late it is read. */
async function withExpiry(snapshot: Snapshot, openedAt: number, record: KeyRecord): Promise<SavedRecord> {
  const { keyBytes: key, value, ttl } = record;
  if (!Number.isFinite(ttl)) return { key, value, expiresAt: 0 };
  return { key, value, expiresAt: (await snapshot.expiry(key))?.at ?? endOf(ttl, openedAt) };
}

function stopped(): CommandFailure {
  return new CommandFailure('stopped by a signal', ExitCode.refused, 'FLOTILLA_ABORTED');
}

/** Ends the output with a line that `load` refuses, because a pipeline can hide the exit code. */
async function failIncomplete(error: unknown, printed: number, output: Output): Promise<never> {
  const { report, exitCode } = failureOf(error);
  const message = `the dump is incomplete after ${plural(printed, 'record')}: ${report.message}`;
  await output.line(`error: ${JSON.stringify(message)}`);
  throw new CommandFailure(message, exitCode, report.code, report);
}

/** Prints the records of a prefix in key order, as they were at one instant. */
export function dumpFromSnapshot(database: Db, prefix: Uint8Array, output: Output): Promise<void> {
  return untilSignal(async (signal) => {
    const openedAt = Date.now();
    await using snapshot = await database.snapshot({ prefix, signal });
    // The command may be waiting for its output, and must not keep the stores' memory meanwhile.
    signal.addEventListener('abort', () => void snapshot.close());
    const printer = new RecordPrinter(output, (record) => withExpiry(snapshot, openedAt, record));
    try {
      await printer.print(snapshot.scan({ withTtl: true, signal }));
    } catch (error) {
      await snapshot.close();
      await failIncomplete(signal.aborted ? stopped() : error, printer.printed, output);
    }
    printer.checkLargeValues();
  });
}
