import { plural } from '@flotilla/base';
import type { SavedRecord } from '@flotilla/client';
import { dumpFields } from '../../data/transfer/record.ts';
import { CommandFailure, failureOf } from '../../framework/failure.ts';
import type { Output } from '../../framework/output.ts';

export type Print = (record: SavedRecord) => Promise<void>;

/** Runs an export. If it fails, the output ends with a line that `load` refuses, because a pipeline can hide the exit code. */
export async function printDump(output: Output, work: (print: Print) => Promise<void>): Promise<void> {
  let printed = 0;
  try {
    await work((record) => {
      printed++;
      return output.value(dumpFields(record));
    });
  } catch (error) {
    const { report, exitCode } = failureOf(error);
    const message = `the dump is incomplete after ${plural(printed, 'record')}: ${report.message}`;
    if (output.terminal === undefined) await output.line(`error: ${JSON.stringify(message)}`);
    throw printed === 0 ? error : new CommandFailure(message, exitCode, report.code, report);
  }
}
